package jsondoc

import (
	"cmp"
	"slices"
)

// MaxOrigins bounds the origins of one child. A list of this length may be incomplete.
const MaxOrigins = 32

// Hidden describes what the children of a value have beyond their text.
type Hidden struct {
	// Class is equal for children that do not differ in it.
	Class func(Origin) uint64
	// Confusable reports whether two children of different classes would look reordered after an exchange of their values.
	Confusable func(a, b Value) bool
}

// Origins returns, for each child of v, the children of old that it can have been made from. Unlike Pairs, it follows
// children that were both changed and moved, and it does not guess: a child has several origins if the texts do not
// tell which is right, and none if it is new. Only one origin of each class is listed. The work is subtracted from
// steps, and the result is void if they become negative.
func (v Value) Origins(old Value, hidden Hidden, steps *int) [][]Origin {
	var olds []Origin
	byKey := map[string]int{}
	for child := range old.Children {
		if old.Is('{') {
			byKey[string(child.RawKey())] = len(olds)
		}
		olds = append(olds, Origin{child, len(olds)})
	}
	origins, taken := make([][]Origin, v.Len()), make([]bool, len(olds))
	t := tracer{Hidden: hidden, steps: steps, isOrdered: v.Is('[')}
	var open []int // the positions of t.made
	for i, child := range slices.Collect(v.Children) {
		if at, ok := byKey[string(child.RawKey())]; ok {
			origins[i], taken[at] = olds[at:at+1], true
		} else {
			open, t.made = append(open, i), append(t.made, child)
		}
	}
	t.old = slices.DeleteFunc(slices.Clone(olds), func(o Origin) bool { return taken[o.Position] })
	for i, found := range t.trace() {
		origins[open[i]] = found
	}
	return origins
}

// tracer matches the values of a list with those of its earlier version. A feature is evidence of an origin unless it has
// become more frequent, as a mask does.
type tracer struct {
	Hidden
	made      []Value
	old       []Origin
	isOrdered bool // the values are the elements of an array
	steps     *int

	holders map[uint64][]int // the positions in old that have a feature, ascending
	uses    map[uint64]int   // how many values of made have it
	classes []uint64         // of old; nil until they are needed

	evidence [][]feature // of made
	wholes   []uint64    // likewise; the hash of each whole value
}

// suspects are the positions in old that the same evidence points to.
type suspects struct {
	old, made []int
	blind     bool // there is no evidence; old has the values with the same text
}

func mix(hash uint64, text []byte) uint64 {
	const prime = 1099511628211
	for _, c := range text {
		hash = (hash ^ uint64(c)) * prime
	}
	return (hash ^ 0x100) * prime
}

// feature is the hash of a scalar with its path, or that of a whole value, whose path is 0.
type feature struct{ hash, path uint64 }

// features returns the feature of the whole value first.
func (t *tracer) features(v Value) []feature {
	list := []feature{{hash: mix(1, v.Raw())}}
	var walk func(v Value, path uint64)
	walk = func(v Value, path uint64) {
		if *t.steps--; !v.Is('{') && !v.Is('[') {
			list = append(list, feature{mix(path, v.Raw()), path})
		}
		for child := range v.Children {
			walk(child, mix(path, child.RawKey()))
		}
	}
	walk(v, mix(2, nil)) // a small seed would give 1 the hash that 2 has as a whole
	slices.SortFunc(list[1:], func(a, b feature) int { return cmp.Compare(a.hash, b.hash) })
	return list[:1+len(slices.Compact(list[1:]))]
}

func (t *tracer) trace() [][]Origin {
	edited, lost := t.index()
	found, inPlace := t.match(func(f feature) bool { return t.uses[f.hash] > len(t.holders[f.hash]) })
	// A new scalar can equal the old one of a neighbor, as when [1,2] becomes [2,3]. The other paths must confirm such evidence.
	if !inPlace && lost && len(edited) > 0 {
		confirmed, _ := t.match(func(f feature) bool { return edited[f.path] })
		for i, positions := range confirmed {
			found[i] = t.distinct(slices.Concat(found[i], positions))
		}
	}
	origins := make([][]Origin, len(found))
	for i, positions := range found {
		for _, at := range positions {
			origins[i] = append(origins[i], t.old[at])
		}
	}
	return origins
}

// index finds the features. It returns the paths of those that have become more frequent, and whether a value of old is gone.
func (t *tracer) index() (edited map[uint64]bool, lost bool) {
	t.holders, t.uses, edited = map[uint64][]int{}, map[uint64]int{}, map[uint64]bool{}
	for _, v := range t.made {
		features := t.features(v)
		t.evidence, t.wholes = append(t.evidence, features), append(t.wholes, features[0].hash)
		for _, f := range features {
			t.uses[f.hash]++
		}
	}
	for i, o := range t.old {
		features := t.features(o.Value)
		for _, f := range features {
			t.holders[f.hash] = append(t.holders[f.hash], i)
		}
		lost = lost || len(t.holders[features[0].hash]) > t.uses[features[0].hash]
	}
	for _, features := range t.evidence {
		for _, f := range features {
			if t.uses[f.hash] > len(t.holders[f.hash]) {
				edited[f.path] = true
			}
		}
	}
	return edited, lost
}

// match removes the void features from the evidence, and returns the positions in old that each value of made can come from. It
// returns nil if the steps run out.
func (t *tracer) match(void func(feature) bool) (found [][]int, inPlace bool) {
	of, groups := t.gather(void)
	if *t.steps < 0 {
		return nil, false
	}
	inPlace = len(t.made) == len(t.old)
	for i, s := range of {
		_, possible := slices.BinarySearch(s.old, i)
		inPlace = inPlace && (possible || s.blind)
	}
	if !inPlace {
		if found = t.eliminate(of, groups); t.isOrdered && !keepsOrder(of) {
			t.addRivals(of, found)
		}
		return found, false
	}
	found = make([][]int, len(of))
	for i := range found {
		found[i] = []int{i}
	}
	return found, true
}

// keepsOrder reports whether the evidence can be explained without a reordering.
func keepsOrder(of []*suspects) bool {
	last := -1
	for _, s := range of {
		if s.blind || len(s.old) == 0 || len(s.old) == 1 && s.old[0] == last {
			continue
		}
		next, _ := slices.BinarySearch(s.old, last+1)
		if next == len(s.old) {
			return false
		}
		last = s.old[next]
	}
	return true
}

// addRivals gives each value that seems to have moved a second origin, if it can also have got its content from a value of another
// class. No text tells a reordering from such an exchange.
func (t *tracer) addRivals(of []*suspects, found [][]int) {
	stays := func(i int) bool {
		_, possible := slices.BinarySearch(of[min(i, len(of)-1)].old, i)
		return possible && len(t.made) == len(t.old)
	}
	var rivals []int // one of each class
	seen := map[uint64]bool{}
	for at := range t.old {
		if class := t.classOf(at); !stays(at) && !seen[class] {
			rivals, seen[class] = append(rivals, at), true
		}
	}
	for i, positions := range found {
		if stays(i) || len(positions) == 0 {
			continue
		}
		for _, at := range rivals {
			first := t.old[positions[0]].Value
			if *t.steps -= first.Count(); *t.steps < 0 {
				return
			}
			if t.classOf(at) != t.classOf(positions[0]) && t.Confusable(first, t.old[at].Value) {
				found[i] = t.distinct(append(slices.Clip(positions), at))
				break
			}
		}
	}
}

// gather returns the suspects of each value of made, and the distinct ones.
func (t *tracer) gather(void func(feature) bool) (of, groups []*suspects) {
	known := map[uint64]*suspects{}
	for i := 0; i < len(t.made) && *t.steps >= 0; i++ {
		t.evidence[i] = slices.DeleteFunc(t.evidence[i], void)
		whole, evidence := t.wholes[i], t.evidence[i]
		if len(evidence) > 0 && evidence[0].hash == whole {
			evidence = evidence[:1]
		}
		key := ^whole
		if len(evidence) > 0 {
			key = 0
		}
		for _, f := range evidence {
			key = mix(key^f.hash, nil)
		}
		if known[key] == nil {
			known[key] = &suspects{old: t.holders[whole], blind: true}
			if len(evidence) > 0 {
				known[key] = &suspects{old: t.having(evidence)}
			}
			groups = append(groups, known[key])
		}
		known[key].made, of = append(known[key].made, i), append(of, known[key])
	}
	return of, groups
}

// having returns the positions in old that have all the features, or, if there is none, those that have any.
func (t *tracer) having(features []feature) (found []int) {
	rarest := slices.MinFunc(features, func(a, b feature) int { return len(t.holders[a.hash]) - len(t.holders[b.hash]) }).hash
	*t.steps -= len(t.holders[rarest]) * len(features)
	for _, at := range t.holders[rarest] {
		if !slices.ContainsFunc(features, func(f feature) bool { _, has := slices.BinarySearch(t.holders[f.hash], at); return !has }) {
			found = append(found, at)
		}
	}
	if found != nil {
		return found
	}
	for _, f := range features {
		found = append(found, t.holders[f.hash]...)
	}
	*t.steps -= len(found)
	slices.Sort(found)
	return slices.Compact(found)
}

// eliminate removes the suspects that another value has a better claim to. If nothing was reordered, n values with the
// same n suspects get one each.
func (t *tracer) eliminate(of, groups []*suspects) [][]int {
	claimed, ordered, last := make([]bool, len(t.old)), true, -1
	for _, s := range of {
		if !s.blind && len(s.old) == 1 {
			claimed[s.old[0]], ordered, last = true, ordered && s.old[0] >= last, s.old[0]
		}
	}
	found := make([][]int, len(of))
	assign := func(s *suspects, positions []int) {
		positions = t.distinct(positions)
		for _, i := range s.made {
			found[i] = positions
		}
	}
	for _, s := range groups {
		if s.blind {
			continue
		}
		switch free := slices.DeleteFunc(slices.Clone(s.old), func(at int) bool { return claimed[at] }); {
		case len(free) == 0:
			assign(s, s.old)
		case len(free) == len(s.made) && (ordered || len(free) == 1):
			for n, i := range s.made {
				found[i], claimed[free[n]] = free[n:n+1], true
			}
		default:
			assign(s, free)
		}
	}
	var unclaimed []int
	for at := range claimed {
		if !claimed[at] {
			unclaimed = append(unclaimed, at)
		}
	}
	unclaimed = t.distinct(unclaimed)
	for _, s := range groups {
		if s.blind {
			assign(s, slices.Concat(s.old, unclaimed))
		}
	}
	return found
}

// distinct returns the first position of each class.
func (t *tracer) distinct(positions []int) (kept []int) {
	for _, at := range positions {
		if len(kept) < MaxOrigins && !slices.ContainsFunc(kept, func(k int) bool { return t.classOf(k) == t.classOf(at) }) {
			kept = append(kept, at)
		}
	}
	return kept
}

func (t *tracer) classOf(position int) uint64 {
	for _, o := range t.old[len(t.classes):] {
		t.classes = append(t.classes, t.Class(o))
	}
	return t.classes[position]
}
