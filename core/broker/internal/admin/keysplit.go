package admin

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Compaction works within a partition. If added partitions moved a key of a compacted topic, its next record or tombstone
// would not replace its row.

// refuseSplitKeys refuses a change after which a compacted topic could have the records of a key in two partitions.
func (svc *Topics) refuseSplitKeys(ctx context.Context, image *metadata.Image, c metadata.AlterTopic) error {
	t := image.Topic(c.Name)
	if t == nil || t.Link != nil { // a link must follow its source
		return nil
	}
	grows, compacts := c.Partitions > t.Partitions, compactedAfter(t, c)
	switch {
	case compacts && grows:
		if holds, err := svc.holdsRecords(ctx, t, nil); err != nil || holds {
			return orRefusal(err, "cannot add partitions to topic %s: it is compacted and holds records, "+
				"so later records and tombstones would miss the rows of their keys; create a topic with more partitions, "+
				"fill it with 'wasmill copy', and move the clients to it", t.Name)
		}
	case compacts && !t.Compacted() && t.Grown():
		var last *metadata.Growth
		if !t.KeysMoved {
			last = &t.Growth[len(t.Growth)-1]
		}
		if holds, err := svc.holdsRecords(ctx, t, last); err != nil || holds {
			return orRefusal(err, "cannot compact topic %s: added partitions have moved its keys, so later "+
				"records and tombstones would miss the older records; purge those, or create a compacted topic with another "+
				"number of partitions and fill it with a derivation", t.Name)
		}
	}
	return svc.refuseSplitFollowers(ctx, image, c)
}

// refuseSplitFollowers refuses a growth that moves the keys of a derived, compacted topic, unless all topics on the way are
// empty. A record from before the growth is placed by the old rule whenever it is derived, so a backlog counts as a row.
func (svc *Topics) refuseSplitFollowers(ctx context.Context, image *metadata.Image, c metadata.AlterTopic) error {
	topics := []*metadata.Topic{image.Topic(c.Name)}
	for _, name := range c.Followers {
		if follower := image.Topic(name); follower != nil {
			topics = append(topics, follower)
		}
	}
	if !slices.ContainsFunc(topics[1:], (*metadata.Topic).Compacted) {
		return nil
	}
	for _, t := range topics {
		if holds, err := svc.holdsRecords(ctx, t, nil); err != nil || holds {
			return orRefusal(err, "cannot add partitions to topic %s: keys would move away from their rows in a compacted "+
				"topic that is derived from it; pause the derivation, purge that topic, give it a partition count that differs "+
				"from the old and the new one, add the partitions, and replay the derivation", c.Name)
		}
	}
	return nil
}

func orRefusal(err error, format, topic string) error {
	if err != nil {
		return err
	}
	return errcode.New(errcode.InvalidPartitions, format, topic)
}

func compactedAfter(t *metadata.Topic, c metadata.AlterTopic) bool {
	const key = "cleanup.policy"
	policy, changes := c.Config[key]
	if !changes {
		return t.Compacted()
	}
	return policy != nil && (&metadata.Topic{Config: map[string]string{key: *policy}}).Compacted()
}

// holdsRecords reports whether a topic holds any record, or, unless before is nil, one that precedes that growth.
func (svc *Topics) holdsRecords(ctx context.Context, t *metadata.Topic, before *metadata.Growth) (bool, error) {
	live, err := svc.Topic(ctx, t.Name)
	if err != nil {
		return false, err
	}
	for _, p := range live.State {
		end := p.HighWatermark
		if before != nil {
			end = min(end, before.Boundary(p.Partition))
		}
		if p.LogStartOffset < end {
			return true, nil
		}
		if p.State != api.PartitionServing {
			err = errcode.New(errcode.NotLeaderOrFollower, "cannot check for records whose keys would move, because a partition is %s; retry", p.State)
		}
	}
	return false, err
}
