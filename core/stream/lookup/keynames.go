package lookup

import (
	"maps"
	"slices"
	"strings"
)

// keyNames has the name under which a copy stores each field of keys with a schema. A field that a version of the schema
// has renamed keeps the name that the copy saw first. It is immutable.
type keyNames map[string]string

// with returns the names with those of a schema, whose fields have the identities of serde.Session.FieldIdentities.
func (known keyNames) with(identities map[string][]string) keyNames {
	next, taken := maps.Clone(known), map[string]bool{}
	if next == nil {
		next = keyNames{}
	}
	for name := range identities {
		if stored, ok := known[name]; ok {
			taken[stored] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(identities)) {
		if _, ok := known[name]; !ok {
			next[name] = name
			for _, other := range identities[name] {
				if stored, ok := known[other]; ok && !taken[stored] {
					next[name], taken[stored] = stored, true
					break
				}
			}
		}
		for _, other := range identities[name] {
			if _, ok := next[other]; !ok {
				next[other] = next[name]
			}
		}
	}
	return next
}

// renames reports whether a field is stored under another name than one that it has.
func (known keyNames) renames() bool {
	for name, stored := range known {
		if name != stored && !strings.HasPrefix(name, "#") {
			return true
		}
	}
	return false
}

func (r *rows) keyNames() keyNames {
	if names := r.names.Load(); names != nil {
		return *names
	}
	return nil
}
