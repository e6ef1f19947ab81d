package groups

import (
	"slices"

	"github.com/wasmill/wasmill/core/consume/groupstate"
)

// withEpochs returns the offsets of a Kafka commit with their Detail.LogEpoch. It is 0 for offsets that a broker of an
// earlier release has forwarded, because such a request describes no logs.
func withEpochs(g *groupstate.Group, r *Request) []Offset {
	offsets := slices.Clone(r.Offsets)
	for i := range offsets {
		offsets[i].Detail.LogEpoch = 0
		if i < len(r.Logs) && r.Logs[i].Partition == offsets[i].Partition {
			offsets[i].Detail.LogEpoch = commitEpoch(g, offsets[i], r.Logs[i], r.Transaction != "")
		}
	}
	return offsets
}

// commitEpoch chooses the leader epoch to store with an offset. Too high an epoch hides a loss, and too low an epoch
// causes a needless rewind. The client's epoch reveals a position from before a loss, but it never takes the result
// below the stored epoch, so a wrong one cannot undo the previous commit.
func commitEpoch(g *groupstate.Group, o Offset, log LogState, transactional bool) int32 {
	stored, sent := g.LeaderEpoch(o.Partition), o.Detail.LeaderEpoch > 0 // some clients send 0 for none
	known := max(stored, o.Detail.LeaderEpoch)
	switch {
	case log.End != nil:
		// Kafka accepts an offset beyond the end. It is kept as it is unless the log appears to have been truncated.
		if stored != 0 && (g.Committed().Get(o.Partition) > *log.End || sent && known < log.LeaderEpoch) {
			return known
		}
		return 0
	case log.LeaderEpoch == 0:
		// The leader is unreachable. The stored epoch may be too low, and exactly-once processing forbids a rewind.
		if sent || !transactional {
			return known
		}
		return 0
	case sent && stored != 0:
		return min(known, log.LeaderEpoch)
	}
	return log.LeaderEpoch
}

// recovery returns the leader epoch at which the cluster's last recovery began all partitions. It is 0 if there was no
// recovery or the coordinator's topics do not report it.
func (c *Coordinator) recovery() int32 {
	if cluster, ok := c.topics.(interface{ Recovery() int32 }); ok {
		return cluster.Recovery()
	}
	return 0
}

// outdated reports whether a group's topics have changed, or some of its offsets must be bounded after a recovery.
func (c *Coordinator) outdated(g *groupstate.Group) bool {
	trial := *g
	return g.Outdated(c.topics) || trial.BoundEpochs(c.recovery())
}
