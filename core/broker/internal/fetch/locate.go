package fetch

import (
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Landmark is a kind of offset that can be looked up.
type Landmark uint8

// The landmarks.
const (
	LandmarkStart      Landmark = iota // the log start offset
	LandmarkEnd                        // the end at the isolation level
	LandmarkTime                       // the first record with a timestamp of at least Value
	LandmarkNewest                     // the first record with the greatest timestamp
	LandmarkEpochEnd                   // where the first leader epoch after Value begins, else the end of the log
	LandmarkLocalStart                 // the first offset in the leader's local log
	LandmarkLastTiered                 // the last offset in the tier store, if there is one
)

// OffsetQuery looks up an offset in a partition that this broker leads.
type OffsetQuery struct {
	Target
	Landmark    Landmark
	Value       int64
	Uncommitted bool // as in DirectFetch
}

// Located is the answer to an OffsetQuery. What does not exist or apply is -1.
type Located struct {
	Offset, Timestamp int64
	Epoch             int32 // the leader epoch at the offset; for LandmarkEpochEnd, the one that ends there
	LeaderEpoch       int32 // the current one, also with FENCED_LEADER_EPOCH
}

// NotLocated has no offset.
func NotLocated() Located { return Located{-1, -1, -1, -1} }

// Locate implements broker.Partitions.Locate. unpack is the budget for decoding batches.
func Locate(ctx context.Context, r *Reader, unpack *record.Budget, q OffsetQuery) (Located, error) {
	at := NotLocated()
	p, view, err := q.replica(ctx, r)
	if err != nil {
		return at, err
	}
	if at.LeaderEpoch, err = q.check(p); err != nil {
		return at, err
	}
	if q.Landmark != LandmarkStart {
		if err := confirm(ctx, p); err != nil {
			return at, err
		}
	}
	log := partition.Reader{Partition: p, Uncommitted: q.Uncommitted && view == nil}
	var found partition.Found
	switch search := (viewSearch{q.Target, r, unpack, log, time.Now().Add(maxSearchTime)}); {
	case view != nil && q.Landmark == LandmarkTime:
		found, err = search.first(ctx, q.Value)
	case view != nil && q.Landmark == LandmarkNewest:
		found, err = search.newest(ctx)
	default:
		found, err = q.find(ctx, log)
	}
	if err != nil || found.Offset < 0 {
		return at, err
	}
	epoch := int32(min(q.Value, int64(at.LeaderEpoch)))
	if q.Landmark != LandmarkEpochEnd {
		if epoch, err = log.EpochAt(found.Offset); err != nil {
			return at, err
		}
	}
	at.Offset, at.Timestamp, at.Epoch = found.Offset, found.Timestamp, epoch
	return at, nil
}

// Producers implements broker.Partitions.Producers.
func Producers(ctx context.Context, r *Reader, target Target) ([]partition.ProducerState, error) {
	p, view, err := target.replica(ctx, r)
	if err == nil {
		_, err = target.check(p)
	}
	if err != nil || view != nil { // nobody produces to a view
		return nil, err
	}
	return partition.Producers(p), nil
}

// AppendTime implements broker.Partitions.AppendTime.
func AppendTime(r *Reader, topic string, number int32, offset int64) int64 {
	if t, _, err := r.Source(topic); err == nil && t.Config.TimestampType != "CreateTime" {
		if replica, err := catalog.ReplicaToRead(t, number, true); err == nil {
			return partition.AppendTime(replica, offset)
		}
	}
	return -1
}

// replica finds the local replica of a target, and the view if the target names one.
func (t Target) replica(ctx context.Context, r *Reader) (*partition.Partition, *catalog.View, error) {
	topic, view, err := r.Source(t.Topic)
	if r.Fresh.MayKnow(ctx, &err, t.Topic) {
		topic, view, err = r.Source(t.Topic)
	}
	if err != nil {
		return nil, nil, err
	}
	p, err := catalog.ReplicaToRead(topic, t.Partition, false)
	return p, view, err
}

func (q OffsetQuery) find(ctx context.Context, log partition.Reader) (found partition.Found, err error) {
	found.Timestamp = -1
	if err := log.CheckComplete(); err != nil && q.Landmark != LandmarkStart {
		return found, err
	}
	switch q.Landmark {
	case LandmarkTime:
		return log.First(ctx, q.Value)
	case LandmarkNewest:
		return log.Newest(ctx)
	case LandmarkEnd:
		found.Offset = log.End()
	case LandmarkEpochEnd:
		found.Offset, err = partition.ValidateOffset(log.Partition, int32(q.Value), math.MaxInt64)
		found.Offset = max(found.Offset, log.Bounds().LogStart)
	case LandmarkStart:
		found.Offset = log.Bounds().LogStart
	case LandmarkLocalStart:
		found.Offset = max(catalog.DescribeTier(log.Partition).LocalStartOffset, log.Bounds().LogStart)
	case LandmarkLastTiered:
		if found.Offset = catalog.DescribeTier(log.Partition).RemoteEndOffset - 1; found.Offset < log.Bounds().LogStart {
			found.Offset = -1
		}
	}
	return found, err
}
