package queues

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/errcode"
)

// The operations for share groups.
const (
	SettleRanges Do = "settle_ranges" // Source, Lease, Ranges, Receiving; answered with Refusals
	EndLeases    Do = "end_leases"    // Lease
	Seek         Do = "seek"          // Source, Start and Epochs; a negative start leaves its partition as it is
)

// settleLinger is how long acknowledgments wait for the leases of a concurrent receive, so that one sync serves both.
const settleLinger = 2 * time.Millisecond

// PartitionActions are the actions of a consumer on the records of one partition.
type PartitionActions struct {
	Partition int32                    `json:"partition"`
	Actions   []queuestate.RangeAction `json:"actions"`
}

// Refusal is why none of some PartitionActions were carried out. It is zero if all were.
type Refusal struct {
	Code   errcode.Code `json:"code,omitempty"`
	Detail string       `json:"detail,omitempty"`
}

// Err returns the refusal as an error, or nil.
func (r Refusal) Err() error {
	if r.Code == 0 {
		return nil
	}
	return errcode.New(r.Code, "%s", r.Detail)
}

// updateAt is update for a request whose offsets are those of r.Source.
func (c *Coordinator) updateAt(r *Request, apply func(q *queuestate.Queue, now int64)) error {
	var linger time.Duration
	if q := c.written(r.Queue); r.Receiving && q != nil && q.Room() > 0 { // without room, the receive waits for this change
		linger = settleLinger
	}
	var other bool
	err := c.change(r.Queue, linger, ifExists(r.Queue, func(q *queuestate.Queue, now int64) {
		if other = q.Source.ID != r.Source.ID; !other {
			apply(q, now)
		}
	}))
	if err == nil && other {
		return errcode.New(errcode.UnknownTopicOrPartition, "the topic of queue %q was deleted and created again", r.Queue)
	}
	return err
}

func (c *Coordinator) settleRanges(r *Request) (*Answer, error) {
	answer := &Answer{Refusals: make([]Refusal, len(r.Ranges))}
	return answer, c.updateAt(r, func(q *queuestate.Queue, now int64) {
		for i, p := range r.Ranges {
			if e := errcode.From(q.SettleRanges(p.Partition, r.Lease, p.Actions, now)); e != nil {
				answer.Refusals[i] = Refusal{e.Code, e.Detail}
			}
		}
	})
}

func (c *Coordinator) seek(r *Request) error {
	return c.updateAt(r, func(q *queuestate.Queue, now int64) {
		for partition, offset := range r.Start {
			var epoch int32
			if partition < len(r.Epochs) {
				epoch = r.Epochs[partition]
			}
			if offset >= 0 {
				q.Seek(queuestate.Place{Partition: int32(partition), Offset: offset}, epoch, now)
			}
		}
	})
}

// within keeps the ranges in some partitions, which are sorted; nil stands for all.
func within(partitions []int32, ranges []queuestate.Range) []queuestate.Range {
	if partitions == nil {
		return ranges
	}
	return slices.DeleteFunc(ranges, func(r queuestate.Range) bool {
		_, wanted := slices.BinarySearch(partitions, r.Partition)
		return !wanted
	})
}
