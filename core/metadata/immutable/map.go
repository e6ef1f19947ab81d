// Package immutable has a map that never changes: a change makes another map, which shares nearly everything with
// the one before. So readers need no lock and see one state, a change costs about the same however much there is,
// and what differs between two states is found without looking at what they share.
package immutable

import (
	"hash/maphash"
	"iter"
	"maps"
)

// parts is into how many maps the entries are divided. A change copies one of them, and the list of all.
const parts = 256

// seed is the process's own: nobody outside can choose names that all lie in one part.
var seed = maphash.MakeSeed()

// Map is an immutable map. The zero value is empty. Safe for concurrent use; copying it is cheap.
//
// Its helpers are functions, because every package that reaches a Map compiles all methods for each K and V again.
type Map[K comparable, V any] struct {
	parts *[parts]*part[K, V] // nil when the map is empty; a part is nil when it is
	size  int
}

// part has an address, by which two maps find out that they share it.
type part[K comparable, V any] struct{ entries map[K]V }

// Of makes a map of entries, which it copies.
func Of[K comparable, V any](entries map[K]V) Map[K, V] {
	if len(entries) == 0 {
		return Map[K, V]{}
	}
	m := Map[K, V]{parts: new([parts]*part[K, V]), size: len(entries)}
	for key, value := range entries {
		at := &m.parts[place(key)]
		if *at == nil {
			*at = &part[K, V]{map[K]V{}}
		}
		(*at).entries[key] = value
	}
	return m
}

func place[K comparable](key K) uint64 { return maphash.Comparable(seed, key) % parts }

// Len is the number of entries.
func (m Map[K, V]) Len() int { return m.size }

// Get is the value of a key, or the zero value.
func (m Map[K, V]) Get(key K) V {
	value, _ := m.Lookup(key)
	return value
}

// Lookup is the value of a key, and whether there is one.
func (m Map[K, V]) Lookup(key K) (value V, ok bool) {
	if m.parts == nil {
		return value, false
	}
	p := m.parts[place(key)]
	if p == nil {
		return value, false
	}
	value, ok = p.entries[key]
	return value, ok
}

// With is the map with a value for a key, in place of any other.
func (m Map[K, V]) With(key K, value V) Map[K, V] {
	changed := copied(m, key)
	changed[key] = value
	return replaced(m, key, changed)
}

// Without is the map without a key.
func (m Map[K, V]) Without(key K) Map[K, V] {
	if _, ok := m.Lookup(key); !ok {
		return m
	}
	changed := copied(m, key)
	delete(changed, key)
	return replaced(m, key, changed)
}

// copied is the entries of the part that a key lies in, for a change.
func copied[K comparable, V any](m Map[K, V], key K) map[K]V {
	if m.parts != nil {
		if p := m.parts[place(key)]; p != nil {
			return maps.Clone(p.entries)
		}
	}
	return map[K]V{}
}

// replaced is the map with other entries in the part that a key lies in.
func replaced[K comparable, V any](m Map[K, V], key K, entries map[K]V) Map[K, V] {
	next := Map[K, V]{parts: new([parts]*part[K, V]), size: m.size + len(entries)}
	if m.parts != nil {
		*next.parts = *m.parts
	}
	at := &next.parts[place(key)]
	if *at != nil {
		next.size -= len((*at).entries)
	}
	*at = nil
	if len(entries) > 0 {
		*at = &part[K, V]{entries}
	}
	return next
}

// All yields every entry, in no order.
func (m Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		if m.parts == nil {
			return
		}
		for _, p := range m.parts {
			if p == nil {
				continue
			}
			for key, value := range p.entries {
				if !yield(key, value) {
					return
				}
			}
		}
	}
}

// Differing yields the keys whose entries are not equal in both maps, each once and in no order. It looks only at
// what the maps do not share.
func Differing[K comparable, V any](a, b Map[K, V], equal func(a, b V) bool) iter.Seq[K] {
	return func(yield func(K) bool) {
		if a.parts == b.parts {
			return
		}
		for i := range parts {
			inA, inB := partAt(a, i), partAt(b, i)
			if inA == inB {
				continue
			}
			for key, value := range entriesOf(inA) {
				if other, ok := entriesOf(inB)[key]; (!ok || !equal(value, other)) && !yield(key) {
					return
				}
			}
			for key := range entriesOf(inB) {
				if _, ok := entriesOf(inA)[key]; !ok && !yield(key) {
					return
				}
			}
		}
	}
}

func partAt[K comparable, V any](m Map[K, V], i int) *part[K, V] {
	if m.parts == nil {
		return nil
	}
	return m.parts[i]
}

func entriesOf[K comparable, V any](p *part[K, V]) map[K]V {
	if p == nil {
		return nil
	}
	return p.entries
}
