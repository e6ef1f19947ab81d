package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Alias says that a field of plain JSON, with all that it contains, can have another path. It lets a cluster follow
// renames without the schemas and stages that have made the JSON. An Alias without a Path has only the Doubt that the
// list is incomplete.
type Alias struct {
	Path     []string `json:"path,omitempty"`
	Other    []string `json:"other,omitempty"`
	Doubt    string   `json:"doubt,omitempty"`     // see candidate
	MaskOnly bool     `json:"mask_only,omitempty"` // it applies only to redactions
}

// anyMapKey stands for every key of a map in an Alias.
const anyMapKey = "\x00"

// AliasList collects the aliases of all fields, whereas Aliases collects those of some paths. The zero value is ready.
type AliasList struct {
	found map[string]Alias // by aliasKey
	err   error
}

func aliasKey(path, other []string) string { return fmt.Sprintf("%q %q", path, other) }

// Add searches the versions of a subject, in ascending order, whose values become the JSON by a route.
func (l *AliasList) Add(versions []Version, route Route) {
	const pathsPerSearch = 32 // the steps of one search are limited
	for _, use := range []Use{Read, Hidden} {
		for paths := range slices.Chunk(changingPaths(versions, use), pathsPerSearch) {
			for at := range versions {
				found, err := findIn(versions, at, paths)
				for _, m := range found {
					l.add(Alias{Path: m.keys, Other: m.names(), Doubt: m.doubt, MaskOnly: use == Hidden}, route)
				}
				l.err = cmp.Or(l.err, err)
			}
		}
	}
}

// AddKnown adds the aliases of JSON that takes a further route.
func (l *AliasList) AddKnown(known []Alias, route Route) {
	for _, alias := range known {
		if len(alias.Path) == 0 {
			l.err = &RenameError{alias.Doubt}
		} else if len(alias.Path) == len(alias.Other) {
			l.add(alias, route)
		}
	}
}

func (l *AliasList) add(alias Alias, route Route) {
	if slices.Equal(alias.Path, alias.Other) {
		return
	}
	maskOnly := alias.MaskOnly || slices.ContainsFunc(route, func(m Mapping) bool { return m.Guessed })
	var arrived Aliases
	arrived.add(&Path{Readings: route.targets([][]string{alias.Path})}, match{keys: alias.Path, trail: plainTrail(alias.Other), doubt: alias.Doubt}, route)
	for _, m := range arrived.matches {
		if l.found == nil {
			l.found = map[string]Alias{}
		}
		key := aliasKey(m.keys, m.names())
		old, known := l.found[key]
		l.found[key] = Alias{Path: m.keys, Other: m.names(), Doubt: cmp.Or(old.Doubt, m.doubt), MaskOnly: maskOnly && (!known || old.MaskOnly)}
	}
}

// List returns the aliases in a deterministic order, without those that follow from the alias of their parent.
func (l *AliasList) List() (list []Alias) {
	const maxBytes = 256 << 10 // the list becomes part of the metadata
	for _, key := range slices.Sorted(maps.Keys(l.found)) {
		a := l.found[key]
		last := len(a.Path) - 1
		parent, known := l.found[aliasKey(a.Path[:last], a.Other[:last])]
		if !known || a.Path[last] != a.Other[last] || parent.Doubt != a.Doubt || parent.MaskOnly != a.MaskOnly {
			list = append(list, a)
		}
	}
	if text, _ := json.Marshal(list); len(text) > maxBytes || l.err != nil { // plain fields
		return []Alias{{Doubt: "the link's source has too many renamed fields to list; link a topic whose records still have their schema"}}
	}
	return list
}

// changingPaths returns the paths that some, but not all versions have. Only those can need an alias.
func changingPaths(versions []Version, use Use) (paths []Path) {
	counts, all := map[string]int{}, map[string][]string{}
	for _, v := range versions {
		fields, aliases := v.Schema.fieldPaths()
		for _, keys := range distinct(fields) {
			counts[pathText(keys)]++
		}
		for _, keys := range slices.Concat(fields, aliases) {
			all[pathText(keys)] = keys
		}
	}
	for _, text := range slices.Sorted(maps.Keys(all)) {
		if counts[text] < len(versions) {
			paths = append(paths, Path{Text: text, Readings: [][]string{all[text]}, Use: use})
		}
	}
	return paths
}

// fieldPaths returns the paths of the fields, outermost first, and the paths that end in one of their Avro aliases.
func (s *Schema) fieldPaths() (fields, aliases [][]string) {
	type step struct {
		keys []string
		of   object
	}
	if _, ok := s.format.(renamingFormat); !ok {
		return nil, nil
	}
	var queue []step
	for _, root := range s.format.roots() {
		queue = append(queue, step{of: root})
	}
	for ; len(queue) > 0 && len(fields) < maxTypeNodes; queue = queue[1:] {
		outer := slices.Clip(queue[0].keys)
		for _, m := range queue[0].of.members() {
			if m.anyKey {
				m.name = anyMapKey
			}
			keys := append(outer, m.name)
			fields = append(fields, keys)
			for _, name := range m.aliases {
				aliases = append(aliases, append(outer, name))
			}
			for _, o := range m.objects() {
				if len(keys) < maxAliasDepth {
					queue = append(queue, step{keys, o})
				}
			}
		}
	}
	return fields, aliases
}

// maxAliasDepth bounds the paths of a recursive type.
const maxAliasDepth = 8

// AddKnown is Add for the aliases of plain JSON that reaches the stage by a route.
func (a *Aliases) AddKnown(known []Alias, route Route) {
	for _, alias := range known {
		if len(alias.Path) == 0 {
			a.err = &RenameError{alias.Doubt}
		}
	}
	for i := range a.Paths {
		p := &a.Paths[i]
		for _, source := range route.Sources([]Path{*p}) {
			for _, keys := range source.Readings {
				for _, variant := range variantsOf(keys, known, p.Use) {
					a.add(p, match{keys: keys, trail: plainTrail(variant.Other), doubt: variant.Doubt}, route)
				}
			}
		}
	}
}

// variantsOf returns the other paths of a field. It applies the aliases of its parents first, because a path can mix the
// names of several versions.
func variantsOf(keys []string, known []Alias, use Use) []Alias {
	variants := []Alias{{Other: keys}}
	for depth := 1; depth <= len(keys); depth++ {
		for _, v := range variants {
			for _, alias := range known {
				other, ok := alias.replace(v.Other, depth)
				if ok && (use == Hidden || !alias.MaskOnly) && !slices.ContainsFunc(variants, func(v Alias) bool { return slices.Equal(v.Other, other) }) {
					variants = append(variants, Alias{Other: other, Doubt: cmp.Or(v.Doubt, alias.Doubt)})
				}
			}
		}
	}
	return variants[1:]
}

// replace returns keys with the other names, if the alias is for the first depth of them.
func (a Alias) replace(keys []string, depth int) (other []string, ok bool) {
	if len(a.Other) != depth || !slices.EqualFunc(a.Path, keys[:depth], func(own, key string) bool { return own == key || own == anyMapKey }) {
		return nil, false
	}
	other = slices.Clone(keys)
	for i, name := range a.Other {
		if name != anyMapKey {
			other[i] = name
		}
	}
	return other, true
}
