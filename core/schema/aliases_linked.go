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
// list is incomplete. One without Other has Versions, in which the time unit of the field differs.
type Alias struct {
	Path     []string     `json:"path,omitempty"`
	Other    []string     `json:"other,omitempty"`
	Doubt    string       `json:"doubt,omitempty"`     // see candidate
	MaskOnly bool         `json:"mask_only,omitempty"` // it applies only to redactions
	Versions []FieldUnits `json:"versions,omitempty"`
}

// anyMapKey stands for every key of a map in an Alias.
const anyMapKey = "\x00"

// AliasList collects the aliases of all fields, whereas Aliases collects those of some paths. The zero value is ready.
type AliasList struct {
	found map[string]Alias // by aliasKey
	units map[string]Alias // those with Versions, by path and versions
	err   error
}

func aliasKey(path, other []string) string { return fmt.Sprintf("%q %q", path, other) }

// Add searches the versions of a subject, in ascending order, whose values become the JSON by a route. keepsTypes is as in
// Aliases.Add.
func (l *AliasList) Add(versions []Version, route Route, keepsTypes bool) {
	if keepsTypes {
		l.addUnits(versions, route)
	}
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

func (l *AliasList) addUnits(versions []Version, route Route) {
	var times [][]string
	for _, v := range versions {
		times = append(times, v.Schema.fieldPaths().times...)
	}
	for _, keys := range distinct(times) {
		history, err := unitHistory(versions, []Path{comparedPath(keys)})
		if l.err = cmp.Or(l.err, err); history != nil {
			l.addUnit(Alias{Path: keys, Versions: history}, route)
		}
	}
}

func (l *AliasList) addUnit(change Alias, route Route) {
	for _, keys := range route.targets([][]string{change.Path}) {
		if !change.changesUnit(route.Sources([]Path{comparedPath(keys)})) {
			continue
		}
		if l.units == nil {
			l.units = map[string]Alias{}
		}
		l.units[fmt.Sprintf("%q %v", keys, change.Versions)] = Alias{Path: keys, Versions: change.Versions}
	}
}

// changesUnit reports whether the alias says that a compared field among sources has another time unit.
func (a Alias) changesUnit(sources []Path) bool {
	return a.Versions != nil && slices.ContainsFunc(sources, func(p Path) bool {
		return p.Compares && slices.ContainsFunc(p.Readings, a.isFor)
	})
}

func (a Alias) isFor(keys []string) bool {
	return slices.EqualFunc(a.Path, keys, func(own, key string) bool { return own == key || own == anyMapKey })
}

// AddKnown adds the aliases of JSON that takes a further route.
func (l *AliasList) AddKnown(known []Alias, route Route, keepsTypes bool) {
	for _, alias := range known {
		if len(alias.Path) == 0 {
			l.err = &RenameError{alias.Doubt}
		} else if len(alias.Path) == len(alias.Other) {
			l.add(alias, route)
		} else if alias.Other == nil && keepsTypes {
			l.addUnit(alias, route)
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
	for _, key := range slices.Sorted(maps.Keys(l.units)) {
		list = append(list, l.units[key])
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
		found := v.Schema.fieldPaths()
		for _, keys := range distinct(found.fields) {
			counts[pathText(keys)]++
		}
		for _, keys := range slices.Concat(found.fields, found.aliases) {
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

// schemaPaths has the paths of a schema, outermost first.
type schemaPaths struct {
	fields  [][]string
	aliases [][]string // those that end in an Avro alias of a field
	times   [][]string // the fields that have a time unit
}

func (s *Schema) fieldPaths() (found schemaPaths) {
	type step struct {
		keys []string
		of   object
	}
	if _, ok := s.format.(renamingFormat); !ok {
		return found
	}
	var queue []step
	for _, root := range s.format.roots() {
		queue = append(queue, step{of: root})
	}
	for ; len(queue) > 0 && len(found.fields) < maxTypeNodes; queue = queue[1:] {
		outer := slices.Clip(queue[0].keys)
		for _, m := range queue[0].of.members() {
			if m.anyKey {
				m.name = anyMapKey
			}
			keys := append(outer, m.name)
			found.fields = append(found.fields, keys)
			if unitsOf(match{field: m}) != nil {
				found.times = append(found.times, keys)
			}
			for _, name := range m.aliases {
				found.aliases = append(found.aliases, append(outer, name))
			}
			for _, o := range m.objects() {
				if len(keys) < maxAliasDepth {
					queue = append(queue, step{keys, o})
				}
			}
		}
	}
	return found
}

// maxAliasDepth bounds the paths of a recursive type.
const maxAliasDepth = 8

// AddKnown is Add for the aliases of plain JSON that reaches the stage by a route.
func (a *Aliases) AddKnown(known []Alias, route Route, keepsTypes bool) {
	for _, alias := range known {
		if len(alias.Path) == 0 {
			a.err = &RenameError{alias.Doubt}
		}
	}
	for i := range a.Paths {
		p := &a.Paths[i]
		sources := route.Sources([]Path{*p})
		for _, alias := range known {
			if keepsTypes && alias.changesUnit(sources) {
				a.noteUnits(p, alias.Versions, takeAsIs)
			}
		}
		for _, source := range sources {
			for _, keys := range source.Readings {
				for _, variant := range variantsOf(keys, known, p.Use) {
					a.add(p, match{keys: keys, trail: plainTrail(variant.Other), doubt: variant.Doubt}, route)
				}
			}
		}
	}
}

// OtherPaths returns the paths that a field can have besides keys. It returns one empty path if the list is incomplete.
func OtherPaths(keys []string, known []Alias) (paths [][]string) {
	if slices.ContainsFunc(known, func(a Alias) bool { return a.Path == nil }) {
		return [][]string{{}}
	}
	for _, variant := range variantsOf(keys, known, Hidden) {
		paths = append(paths, variant.Other)
	}
	return paths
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
	if len(a.Other) != depth || !a.isFor(keys[:depth]) {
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
