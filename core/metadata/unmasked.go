package metadata

import "slices"

// Unmasked describes stored records that lack what the topic's writer has hidden since a deployment. Steps after the topic hid
// it before.
type Unmasked struct {
	Ends   []int64 `json:"ends"` // of the partitions at that deployment; UnknownEnd is possible
	Guards []Guard `json:"guards"`
}

// Guard is a rule that the records passed on every way to some topics and views.
type Guard struct {
	Rule HidingRule `json:"rule"`
	Of   []string   `json:"of"` // sorted
}

// HidingRule is a stage, if Module is set, or else a rule of redact or pii. An empty Path or Detects stands for everything.
type HidingRule struct {
	Path    string `json:"path,omitempty"`
	Detects string `json:"detects,omitempty"`
	Module  string `json:"module,omitempty"`
	// Revised means that the stage has got other code or settings, so that Module no longer stands for it.
	Revised bool `json:"revised,omitempty"`
}

// addTo moves the rules of u out of the topic's older entries, so that each rule is stored once.
func (u Unmasked) addTo(next *Image, topic string) {
	old := next.Topic(topic)
	if old == nil {
		return
	}
	t := *old
	t.Unmasked, u.Guards = nil, slices.Clone(u.Guards)
	for _, earlier := range old.Unmasked {
		var kept []Guard
		for _, g := range earlier.Guards {
			if at := slices.IndexFunc(u.Guards, func(other Guard) bool { return other.Rule == g.Rule }); at >= 0 {
				u.Guards[at].Of = sortedSet(slices.Concat(u.Guards[at].Of, g.Of))
			} else {
				kept = append(kept, g)
			}
		}
		if kept != nil {
			t.Unmasked = append(t.Unmasked, Unmasked{earlier.Ends, kept})
		}
	}
	t.Unmasked = append(t.Unmasked, u)
	next.putTopic(&t)
}
