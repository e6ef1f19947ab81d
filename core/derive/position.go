package derive

import "github.com/wasmill/wasmill/core/partition"

// SavedOffset returns the offset at which a step of a derivation would resume in a replica of its source.
func SavedOffset(source *partition.Partition, number int32, step uint64) (next int64, found bool) {
	return partition.SavedOffset(source, originOf(step, number))
}
