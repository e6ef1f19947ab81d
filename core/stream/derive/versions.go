package derive

import (
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
)

// versionsAtStart are those that a partition may be in the middle of while nothing was read, or saved, there since the
// process started. Of a derivation that was made since, it is in the middle of none: versions begin at 1.
func (m *Manager) versionsAtStart(id uint64) *commit.Versions {
	v := &commit.Versions{}
	for _, d := range m.options.AtStart {
		if d.ID == id {
			v.Include(d.Version)
		}
	}
	return v
}

// extendVersions returns a copy of known that has an element for each partition of the source.
func (m *Manager) extendVersions(known []*commit.Versions, spec Spec) []*commit.Versions {
	all := slices.Clone(known)
	for len(all) < int(spec.Partitions) {
		all = append(all, m.versionsAtStart(spec.ID))
	}
	return all
}

// Settled says which replaced versions of derivations are needed no longer: no partition of the source is in the middle
// of them. Of a partition that cannot be asked that is known of the versions since the process started. told is what the
// leaders of partitions have said, by derivation; nil if there are no other brokers.
func (m *Manager) Settled(told map[uint64][]Progress) (settled []metadata.SettleDerivation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, d := range m.running {
		if len(d.sources) == 0 || !d.allHere && told == nil {
			continue
		}
		done := metadata.SettleDerivation{ID: id, Version: d.meta.Version}
		for _, r := range d.meta.Retired {
			if d.needs(r.Version, told != nil, told[id]) {
				done.Keep = append(done.Keep, r.Version)
			}
		}
		if len(done.Keep) < len(d.meta.Retired) {
			settled = append(settled, done)
		}
	}
	return settled
}

// needs reports whether a partition of the source may be in the middle of a version. If there are other brokers, only told
// says that of each. Their reports give no upper bound: a new leader may not have read its plan, and a leader with outdated
// metadata may still begin a version that is already replaced here.
func (d *derivation) needs(version uint64, others bool, told []Progress) bool {
	for number, v := range d.sources {
		n := slices.IndexFunc(told, func(p Progress) bool { return int(p.Partition) == number })
		switch {
		case n >= 0 && told[n].First <= version:
			return true
		case n < 0 && (others || v.Has(version)):
			return true
		}
	}
	return false
}
