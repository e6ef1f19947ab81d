package derive

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/metadata"
)

// versions are those of a derivation that a partition of its source may be in the middle of, as the plan that is saved
// there may be of any of them. They outlive the partition's task, for its successor of another version. The task alone
// writes them; who reads meanwhile finds too many rather than too few.
type versions struct{ first, last atomic.Uint64 }

// versionsAtStart are those that a partition may be in the middle of while nothing was read, or saved, there since the
// process started. Of a derivation that was made since, it is in the middle of none: versions begin at 1.
func (m *Manager) versionsAtStart(id uint64) *versions {
	v := &versions{}
	for _, d := range m.options.AtStart {
		if d.ID == id {
			v.maybe(d.Version)
		}
	}
	return v
}

// extendVersions returns a copy of known that has an element for each partition of the source.
func (m *Manager) extendVersions(known []*versions, spec Spec) []*versions {
	all := slices.Clone(known)
	for len(all) < int(spec.Partitions) {
		all = append(all, m.versionsAtStart(spec.ID))
	}
	return all
}

// maybe notes that a plan of a version is about to be saved.
func (v *versions) maybe(version uint64) { v.last.Store(max(v.last.Load(), version)) }

// settle notes that the saved plan is of a version, and reports whether that is new.
func (v *versions) settle(version uint64) bool {
	v.last.Store(version)
	return v.first.Swap(version) != version
}

// forget notes that another broker leads the partition: it may be in the middle of any version then.
func (v *versions) forget() {
	v.last.Store(math.MaxUint64)
	v.first.Store(0)
}

func (v *versions) has(version uint64) bool {
	return v.first.Load() <= version && version <= v.last.Load()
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
		case n < 0 && (others || v.has(version)):
			return true
		}
	}
	return false
}
