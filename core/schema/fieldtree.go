package schema

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
)

// A tree has at most these levels, and takes at most this many fields from one schema or sample. What lies beyond is unknown.
const maxTreeDepth, maxTreeFields = 12, 4096

// FieldTree describes the fields that a set of JSON values can have. Like a Path, it ignores arrays. It is immutable. nil describes
// no value at all.
type FieldTree struct {
	members map[string]*FieldTree // a nil member is certainly absent
	others  *FieldTree            // the values of a map
	open    bool                  // it may have further members

	seen   bool     // a schema or a record has it
	former []string // the keys under which earlier stages had it
	whole  bool     // it is the whole input of an earlier stage
}

// UnknownFields returns the tree of values that can have any field.
func UnknownFields() *FieldTree { return &FieldTree{open: true} }

// ObserveFields returns the fields of those values that are JSON, as if no value could have others.
func ObserveFields(values [][]byte) *FieldTree {
	root, budget := &FieldTree{}, maxTreeFields
	for _, value := range values {
		var decoded any
		if json.Unmarshal(value, &decoded) == nil {
			root.observe(decoded, maxTreeDepth, &budget)
		}
	}
	return root
}

func (t *FieldTree) observe(value any, depth int, budget *int) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			t.observe(element, depth, budget)
		}
	case map[string]any:
		for key, inner := range value {
			if t.members[key] == nil {
				if *budget--; *budget < 0 || depth == 0 {
					t.open = true
					continue
				}
				t.set(key, &FieldTree{seen: true})
			}
			t.members[key].observe(inner, depth-1, budget)
		}
	}
}

// FieldTree returns the fields that the JSON form of a value can have, also under their aliases. Unlike HasPath, it lets an
// open JSON Schema object have fields that it does not list.
func (s *Schema) FieldTree() *FieldTree {
	type pending struct {
		tree    *FieldTree
		objects []object
		depth   int
	}
	root, budget := &FieldTree{}, maxTreeFields
	for queue := []pending{{root, s.format.roots(), 0}}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		if budget < 0 || at.depth == maxTreeDepth {
			at.tree.open = true
			continue
		}
		at.tree.open = slices.ContainsFunc(at.objects, isOpen)
		named, others := membersOf(at.objects)
		if others != nil {
			at.tree.others, budget = &FieldTree{}, budget-1
			queue = append(queue, pending{at.tree.others, others, at.depth + 1})
		}
		for _, name := range slices.Sorted(maps.Keys(named)) {
			at.tree.set(name, &FieldTree{seen: true})
			queue, budget = append(queue, pending{at.tree.members[name], named[name], at.depth + 1}), budget-1
		}
	}
	return root
}

// membersOf returns the objects that the members of some objects can be. others is nil unless one of those is a map.
func membersOf(objects []object) (named map[string][]object, others []object) {
	named = map[string][]object{}
	visited := map[object]bool{}
	for _, o := range objects {
		if visited[o] {
			continue
		}
		visited[o] = true
		for _, m := range o.members() {
			if m.anyKey {
				others = append(append([]object{}, others...), m.objects()...)
				continue
			}
			for _, name := range append([]string{m.name}, m.aliases...) {
				named[name] = append(named[name], m.objects()...)
			}
		}
	}
	for name := range named {
		named[name] = append(named[name], others...)
	}
	return named, others
}

// set is only for a tree that is not shared yet.
func (t *FieldTree) set(key string, member *FieldTree) {
	if t.members == nil {
		t.members = map[string]*FieldTree{}
	}
	t.members[key] = member
}

// member returns what a value can have under a key.
func (t *FieldTree) member(key string) *FieldTree {
	if t == nil {
		return nil
	}
	if m, listed := t.members[key]; listed {
		return m
	}
	if t.open {
		return UnknownFields()
	}
	return t.others
}

func (t *FieldTree) at(keys []string) *FieldTree {
	for _, key := range keys {
		t = t.member(key)
	}
	return t
}

// Union returns the tree of the values of both.
func (t *FieldTree) Union(other *FieldTree) *FieldTree {
	if t == nil || other == nil || t == other {
		return cmp.Or(t, other)
	}
	both := &FieldTree{
		others: t.others.Union(other.others), open: t.open || other.open, seen: t.seen || other.seen,
		former: slices.Compact(slices.Sorted(slices.Values(slices.Concat(t.former, other.former)))), whole: t.whole || other.whole,
	}
	for _, members := range []map[string]*FieldTree{t.members, other.members} {
		for key := range members {
			if _, done := both.members[key]; done {
				continue
			}
			if m := t.member(key).Union(other.member(key)); m == nil || t.members[key] != nil || other.members[key] != nil {
				both.set(key, m)
			}
		}
	}
	return both
}

// With returns the tree with another field at a path, or without any if field is nil.
func (t *FieldTree) With(keys []string, field *FieldTree) *FieldTree {
	if len(keys) == 0 {
		return field
	}
	if t == nil && field == nil {
		return nil
	}
	changed := *cmp.Or(t, &FieldTree{})
	changed.members = maps.Clone(changed.members)
	changed.set(keys[0], t.member(keys[0]).With(keys[1:], field))
	return &changed
}

// Moved returns the tree of the output of a mapping. A move that replaces its field creates one with unknown content.
func (t *FieldTree) Moved(by Mapping) *FieldTree {
	if by.Guessed || by.Separator != "" {
		return UnknownFields()
	}
	out := &FieldTree{}
	outermostFirst := func(a, b Move) int { return cmp.Compare(len(a.To), len(b.To)) }
	for _, move := range slices.SortedStableFunc(slices.Values(by.Moves), outermostFirst) {
		var field *FieldTree
		for _, same := range by.Moves {
			if slices.Equal(same.To, move.To) {
				field = field.Union(t.take(same))
			}
		}
		out = out.With(move.To, field)
	}
	return out
}

// take returns the field that a move places.
func (t *FieldTree) take(move Move) (field *FieldTree) {
	if move.Replaces {
		field = UnknownFields()
	}
	for _, from := range move.From {
		source := t.at(from)
		if source == nil {
			continue
		}
		moved := *source
		if move.Replaces {
			moved = FieldTree{}
		}
		if len(from) > 0 {
			moved.former = append(slices.Clip(source.former), from[len(from)-1])
		} else if len(move.To) > 0 {
			moved.whole = true
		}
		field = field.Union(&moved)
	}
	return field
}

// Has reports whether values are known to have a field.
func (t *FieldTree) Has(p Path) bool {
	return slices.ContainsFunc(p.Readings, func(keys []string) bool {
		at := t
		for _, key := range keys {
			if at == nil {
				return false
			}
			at = cmp.Or(at.members[key], at.others)
		}
		return at != nil
	})
}

// Lacks reports whether no value can have a field.
func (t *FieldTree) Lacks(p Path) bool { return t != nil && !t.Has(p) && t.at(p.usual()) == nil }

// usual returns the reading in which a root and brackets are not part of the keys.
func (p Path) usual() []string { return p.Readings[len(p.Readings)-1] }
