package commit

import (
	"math"
	"sync/atomic"
)

// Versions is the range of a derivation's versions that the saved plan of a source partition may have. It survives the
// partition's task. Only the task writes it, and a concurrent reader finds too many versions rather than too few.
type Versions struct{ first, last atomic.Uint64 }

// Include notes that a plan of a version may be saved.
func (v *Versions) Include(version uint64) { v.last.Store(max(v.last.Load(), version)) }

// settle notes that the saved plan has a version, and reports whether that is new.
func (v *Versions) settle(version uint64) bool {
	v.last.Store(version)
	return v.first.Swap(version) != version
}

// Forget notes that another broker leads the partition, which may then have any version.
func (v *Versions) Forget() {
	v.last.Store(math.MaxUint64)
	v.first.Store(0)
}

// Range returns the first and the last version.
func (v *Versions) Range() (first, last uint64) { return v.first.Load(), v.last.Load() }

// Has reports whether a version is in the range.
func (v *Versions) Has(version uint64) bool {
	return v.first.Load() <= version && version <= v.last.Load()
}
