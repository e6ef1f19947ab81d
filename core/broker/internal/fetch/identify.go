package fetch

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/partition"
)

func ValidateHere(ctx context.Context, t *catalog.TopicState, m *peerapi.Validate) (valid peerapi.Validated, err error) {
	p, err := catalog.ReplicaToRead(t, m.Number, false)
	if err != nil {
		return valid, err
	}
	// A deposed leader can lack committed records. A sole replica cannot, and stays readable after a write failure.
	if t.Places[m.Number].Others != nil || p.Failure() == nil {
		if err := partition.ConfirmReads(ctx, p); err != nil {
			return valid, err
		}
	}
	valid.TopicID, valid.LeaderEpoch = uint64(t.ID), partition.LeaderEpoch(p)
	valid.Offset, err = partition.ValidateOffset(p, m.LeaderEpoch, m.Offset)
	return valid, err
}

// identify adds the topic id and leader epoch to a partition that has just been read.
func (r *Reader) identify(c *cursor, out *FetchedPartition) {
	if c.err != nil || IsDeleted(*out) {
		return
	}
	t, _, err := r.Source(c.asked.Topic)
	if err == nil && int(c.asked.Partition) < len(t.Places) && t.Places[c.asked.Partition].Replica == c.replica() {
		out.topicID, out.leaderEpoch = uint64(t.ID), partition.LeaderEpoch(c.replica())
		return
	}
	if err == nil {
		err = ErrReplaced(out)
	}
	out.Batches, out.NextOffset, out.Err = nil, c.at, errcode.From(err)
}

func ErrReplaced(p *FetchedPartition) *errcode.Error {
	return errcode.New(errcode.NotLeaderOrFollower,
		"partition %s/%d was moved or created again during the fetch; retry", p.Topic, p.Partition)
}
