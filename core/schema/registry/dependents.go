package registry

// dependents returns the versions that reference a version of a subject, directly or indirectly, in no order. Version 0
// stands for all of the subject's.
func (s *state) dependents(subject string, version int) []Version {
	type key struct {
		subject string
		version int
	}
	referrers := map[key][]Version{}
	for _, versions := range s.subjects {
		for _, v := range versions {
			for _, r := range s.schemas[v.ID].References {
				to := key{r.Subject, r.Version}
				if version == 0 && r.Subject == subject {
					to.version = 0
				}
				referrers[to] = append(referrers[to], v)
			}
		}
	}
	var found []Version
	seen := map[key]bool{}
	for next := []key{{subject, version}}; len(next) > 0; next = next[1:] {
		for _, v := range referrers[next[0]] {
			if k := (key{v.Subject, v.Version}); !seen[k] {
				seen[k], found, next = true, append(found, v), append(next, k)
			}
		}
	}
	return found
}
