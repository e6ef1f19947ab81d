package groups

import (
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
)

// LogState is the state of a partition's log as reported by its leader.
type LogState struct {
	groupstate.Partition
	TopicID     uint64 `json:"topic_id,omitempty"`
	LeaderEpoch int32  `json:"leader_epoch,omitempty"`
	// End is set if the member's position is not in the log. It is the greatest valid position.
	End *int64 `json:"end,omitempty"`
}

// advance stores new leader epochs, and rewinds the group in logs that were truncated.
func (c *Coordinator) advance(r *Request) (*Answer, error) {
	_, err := c.change(r.Group, func(g *groupstate.Group, _ bool) (*groupstate.Group, error) {
		m, err := g.Check(r.Member, r.Generation)
		if err != nil {
			return nil, err
		}
		epochs, ends := map[groupstate.Partition]int32{}, map[groupstate.Partition]int64{}
		for _, l := range r.Logs {
			if !m.Holds(l.Partition, r.Generation) {
				return nil, errcode.New(errcode.IllegalGeneration,
					"%s/%d was reassigned or reset during the fetch; fetch again", l.Topic, l.Number)
			}
			if l.End != nil {
				epochs[l.Partition], ends[l.Partition] = l.LeaderEpoch, *l.End
			} else { // a delayed request must not lower the epoch
				epochs[l.Partition] = max(l.LeaderEpoch, g.LeaderEpoch(l.Partition))
			}
		}
		g.SetLeaderEpochs(epochs)
		g.Truncate(ends)
		return g, nil
	})
	return &Answer{}, err
}

// epochsOf returns the leader epochs for the offsets of a Join or Reset. It fails if they belong to a deleted topic.
func (c *Coordinator) epochsOf(r *Request) (map[groupstate.Partition]int32, error) {
	epochs := make(map[groupstate.Partition]int32, len(r.Offsets))
	for _, o := range r.Offsets {
		epochs[o.Partition] = 0
	}
	for _, l := range r.Logs {
		if l.TopicID != c.topics.Topic(l.Topic).ID {
			return nil, errcode.New(errcode.CoordinatorNotAvailable,
				"consumer group %q: topic %q was deleted or created during the request; retry", r.Group, l.Topic)
		}
		epochs[l.Partition] = l.LeaderEpoch
	}
	return epochs, nil
}

// checkEnds refuses a commit beyond the end of a log, which would skip the records that are written next. The member may
// have read records that were lost since, so the error is the one after which every client fetches again.
func checkEnds(r *Request, offsets map[groupstate.Partition]int64) error {
	for _, l := range r.Logs {
		offset := offsets[l.Partition]
		if l.End == nil || offset <= *l.End {
			continue
		}
		return errcode.New(errcode.IllegalGeneration,
			"offset %d is beyond the end of %s/%d at %d: the offset is wrong or the log was truncated; "+
				"nothing was committed, resume from the position in the next fetch response",
			offset, l.Topic, l.Number, *l.End).With("high_watermark", *l.End)
	}
	return nil
}

// refresh applies changes of a group's topics without waiting for Maintain, so that the offsets of a deleted topic are
// never used for a new topic with the same name.
func (c *Coordinator) refresh(name string) error {
	if err := c.log.Load(); err != nil {
		return err
	}
	if g := c.written(name); g == nil || !c.outdated(g) {
		return nil
	}
	_, err := c.change(name, c.maintain(name))
	return err
}
