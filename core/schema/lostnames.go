package schema

import "slices"

// LostName returns a field that one of a stage's paths finds under another name, and would not find with only the kept
// versions of a subject. The subject's values reach the stage by a route. With plain they do so as plain JSON, which outlives
// its version. The results are empty if there is no such field.
func LostName(paths []Path, route Route, versions, kept []Version, plain bool) (configured, other string) {
	sources := route.Sources(paths)
	var found [][]string
	for _, p := range sources {
		found = append(found, p.Readings...)
	}
	for at := range kept {
		matches, _ := findIn(kept, at, sources) // a subject that is too large must be allowed to shrink
		for _, m := range matches {
			found = append(found, m.names())
		}
	}
	for at, v := range versions {
		stays := slices.Contains(kept, v)
		if !stays && !plain {
			continue
		}
		matches, _ := findIn(versions, at, sources)
		for _, m := range matches {
			hides, names := m.path.Use == Hidden, m.names()
			covers := func(keys []string) bool { return slices.Equal(names, keys) || hides && hasPrefix(names, keys) }
			if m.doubt == "" && (stays || hides) && !slices.ContainsFunc(found, covers) {
				return m.path.Text, pathText(names)
			}
		}
	}
	return "", ""
}

// LostUnit returns a path whose stage would take another time unit for granted with only the kept versions, or "". The
// arguments are those of LostName.
func LostUnit(paths []Path, route Route, versions, kept []Version, plain bool) string {
	for i := range paths {
		p := &paths[i]
		sources := route.Sources([]Path{*p})
		history, _ := unitHistory(versions, sources) // a subject that is too large must be allowed to shrink
		if !p.Compares || history == nil {
			continue
		}
		var remaining []FieldUnits
		for at, v := range versions {
			if slices.Contains(kept, v) {
				remaining = append(remaining, history[at])
			}
		}
		was, will := referenceOf(versions, p.Since), referenceOf(kept, p.Since)
		if plain && plainUnitChange(p, history, "") != nil && plainUnitChange(p, remaining, "") == nil {
			return p.Text
		}
		differs := func(other FieldUnits) bool {
			return other.Units != nil && !slices.Equal(other.Units, history[was].Units)
		}
		if was >= 0 && will < 0 && history[was].Units != nil && slices.ContainsFunc(history, differs) { // the whole subject
			return p.Text
		}
		if was >= 0 && will >= 0 && history[was].Units != nil && !slices.Equal(history[was].Units, remaining[will].Units) {
			return p.Text
		}
	}
	return ""
}
