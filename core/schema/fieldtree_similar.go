package schema

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// plainName matches the keys that Similar may return. Any other key is probably data, which an error must not quote.
// Compiling it allocates 2 MiB, which the start of a process should not pay for.
var plainName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\pL_$@][\pL\d_$ .-]{0,63}$`) })

// Similar returns the fields that may be meant by a path which values are not known to have, the likeliest first. They have a
// near spelling, or the same name at another level. If no value can have the path, they include the places to which stages have
// moved such a field.
func (t *FieldTree) Similar(p Path) (paths []Path) {
	s := similarSearch{keys: p.usual(), lacked: t.Lacks(p), budget: 4 * maxTreeFields}
	s.visit(t, nil, nil)
	for _, keys := range slices.Concat(s.near, s.nested, s.guessed) {
		paths = append(paths, Path{Text: pathText(keys), Readings: [][]string{keys}})
	}
	return paths
}

// Key selects the members of an object by their names.
type Key interface {
	Matches(name string) bool
	String() string
}

// Gap is the first key of a path that values are not known to have.
type Gap struct {
	Depth int // its index
	// Near has what may be meant, as paths from its object: near spellings, and the places to which stages have moved it.
	Near   [][]string
	Closed bool // no value can have it
}

// FindGap returns nil if the values of a tree are known to have a field.
func FindGap[K Key](t *FieldTree, keys []K) *Gap {
	for depth, key := range keys {
		if t == nil {
			return &Gap{Depth: depth}
		}
		next, gap := t.others, Gap{Depth: depth, Closed: !t.open}
		for _, name := range slices.Sorted(maps.Keys(t.members)) {
			if key.Matches(name) {
				next, gap.Closed = next.Union(t.members[name]), true // a nil member is certainly absent
			}
		}
		if next == nil {
			gap.Near = t.near(key, gap.Closed)
			return &gap
		}
		t = next
	}
	return nil
}

// near returns Gap.Near. A field has moved only if no value can have it in its place.
func (t *FieldTree) near(key Key, absent bool) (paths [][]string) {
	spelling := normalized(key.String())
	for _, name := range slices.Sorted(maps.Keys(t.members)) {
		switch m := t.members[name]; {
		case m == nil || !plainName().MatchString(name):
		case normalized(name) == spelling || resembles(spelling, normalized(name)), absent && slices.ContainsFunc(m.former, key.Matches):
			paths = append(paths, []string{name})
		case absent && m.whole && FindGap(m, []Key{key}) == nil:
			paths = append(paths, []string{name, key.String()})
		}
	}
	return paths
}

type similarSearch struct {
	keys                  []string
	lacked                bool
	budget                int // of fields; stages can nest a tree in itself
	near, nested, guessed [][]string
}

// visit searches the members of t, which is at path. fields has the tree of each key of path.
func (s *similarSearch) visit(t *FieldTree, path []string, fields []*FieldTree) {
	if s.budget--; t == nil || s.budget < 0 {
		return
	}
	if s.lacked && t.whole && t.at(s.keys) != nil {
		s.guessed = append(s.guessed, slices.Concat(path, s.keys))
	}
	if len(path) > 0 && (t.seen || s.lacked) {
		s.compare(path, fields)
	}
	for _, key := range slices.Sorted(maps.Keys(t.members)) {
		if plainName().MatchString(key) {
			s.visit(t.members[key], append(slices.Clip(path), key), append(slices.Clip(fields), t.members[key]))
		}
	}
}

func (s *similarSearch) compare(path []string, fields []*FieldTree) {
	near, nested := len(path) == len(s.keys), true
	for back := 1; back <= min(len(path), len(s.keys)); back++ {
		key, name := s.keys[len(s.keys)-back], path[len(path)-back]
		same := normalized(key) == normalized(name) || s.lacked && slices.Contains(fields[len(path)-back].former, key)
		near, nested = near && (same || resembles(normalized(key), normalized(name))), nested && same
	}
	switch {
	case near || normalized(path...) == normalized(s.keys...):
		s.near = append(s.near, path)
	case nested:
		s.nested = append(s.nested, path)
	}
}

var (
	insignificant = regexp.MustCompile(`^\d+$|\[[^\]]*\]|[^\pL\d]`)
	digits        = regexp.MustCompile(`\d`)
)

// normalized joins keys in lower case, without punctuation and array indexes.
func normalized(keys ...string) (text string) {
	for _, key := range keys {
		text += insignificant.ReplaceAllString(strings.ToLower(key), "")
	}
	return text
}

// resembles reports whether one name looks like a misspelling of another. Numbered names, such as phone1 and phone2, do not.
func resembles(a, b string) bool {
	const shortName, longName = 3, 8
	length := min(len(a), len(b))
	if length < shortName || digits.ReplaceAllString(a, "") == digits.ReplaceAllString(b, "") {
		return false
	}
	swapped := slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
	distance := editDistance(a, b)
	return distance <= 1 || distance == 2 && (swapped || length >= longName)
}
