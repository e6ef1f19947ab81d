package metadata

import (
	"math"
	"slices"
	"time"
)

// UnknownEnd stands for the end of a partition that had no leader. As a boundary of a Growth it is exact, because the partition
// accepts no records until NoteEnd has replaced it.
const UnknownEnd = math.MaxInt64

// AwaitsEnd reports whether a partition needs a NoteEnd before its next record.
func (t *Topic) AwaitsEnd(partition int32) bool {
	return slices.ContainsFunc(t.Growth, func(g Growth) bool { return g.Boundary(partition) == UnknownEnd })
}

// NoteEnd replaces the unknown boundaries of a partition.
type NoteEnd struct {
	Topic     TopicID `json:"topic"`
	Partition int32   `json:"partition"`
	// Partitions is the topic's count before End was read. Later additions keep their boundaries.
	Partitions int32 `json:"partitions"`
	End        int64 `json:"end"`
}

func (NoteEnd) kind() (string, int) { return "note_end", 1 }

func (c NoteEnd) apply(next *Image, _ time.Time) (Result, error) {
	old := next.TopicByID(c.Topic)
	if old == nil || c.Partition < 0 {
		return Result{}, nil
	}
	t, changed := *old, false
	t.Growth = slices.Clone(old.Growth)
	for n, g := range t.Growth {
		if g.Partitions <= c.Partitions && g.Boundary(c.Partition) == UnknownEnd {
			t.Growth[n].Ends, changed = slices.Clone(g.Ends), true
			t.Growth[n].Ends[c.Partition] = c.End
		}
	}
	if !changed {
		return Result{}, nil
	}
	next.putTopic(&t)
	return Result{Changed: true, Topic: &t}, nil
}
