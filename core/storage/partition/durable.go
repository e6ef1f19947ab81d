package partition

import (
	"context"
	"math"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/log"
)

// durable is how far the records are durable in the logs of a majority, as the leader of several replicas knows it.
type durable struct {
	ops     *ops
	life    *life
	replica *replica.Replica
	log     *log.Log
	members *membership
	marks   *watermarks

	end  atomic.Int64 // reached by a sync
	from atomic.Int64 // from this offset on no record is acknowledged before it is durable
}

func (d *durable) reach(end int64) {
	for {
		if old := d.end.Load(); end <= old || d.end.CompareAndSwap(old, end) {
			return
		}
	}
}

// always reports whether everything that is committed is durable, entries without records too.
func (d *durable) always() bool { return d.end.Load() >= d.from.Load() }

func (d *durable) flushes(m log.FlushMode, from int64) {
	if m != log.FlushFsync {
		from = math.MaxInt64
	}
	d.from.Store(from)
}

// changeFlush runs a change of the log's flush mode. While the mode is uncertain, no record counts as durable merely
// because it is committed.
func (d *durable) changeFlush(m log.FlushMode, change func() error) error {
	d.reach(d.DurableEnd())
	d.from.Store(math.MaxInt64)
	if err := change(); err != nil {
		return err
	}
	d.flushes(m, d.log.EndOffset())
	return nil
}

// DurableEnd is the offset below which every record is applied, and durable in the logs of a majority of the replicas: no
// power loss takes one. Under the relaxed flush mode it lies behind the high watermark until a sync. It is safe for
// concurrent use, and holds whatever the flush mode was when the records were written.
func (d *durable) DurableEnd() int64 {
	high := d.marks.highWatermark.Load()
	if d.replica.IsAlone() {
		return min(high, d.log.DurableOffset())
	}
	if d.always() {
		return high
	}
	return min(high, d.end.Load())
}

// Sync makes durable, in the logs of a majority of the replicas, what was applied before the call; where every entry is, it
// costs nothing. It takes a context because a destination may be led by another broker. Errors are *errcode.Error:
// NOT_LEADER_OR_FOLLOWER, STORAGE_FAILED, REQUEST_TIMED_OUT, SHUTTING_DOWN and UNKNOWN_TOPIC_OR_PARTITION.
func (d *durable) Sync(context.Context) error {
	if s, entered := d.life.enter(); !entered {
		return d.members.refusal(d.ops.sync, s)
	}
	defer d.life.work.Done()
	end := d.marks.highWatermark.Load()
	if !d.replica.IsAlone() && d.always() {
		return nil
	}
	if err := d.replica.Sync(d.ops.sync); err != nil {
		return errcode.From(err)
	}
	d.reach(end)
	return nil
}
