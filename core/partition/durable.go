package partition

import (
	"context"
	"math"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/log"
)

// durable is how far the records are durable in the logs of a majority, as the leader of several replicas knows it.
type durable struct {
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

// DurableEnd is the offset below which every record is applied, and durable in the logs of a majority of the replicas: no
// power loss takes one. Under the relaxed flush mode it lies behind the high watermark until a sync. It is safe for
// concurrent use, and holds whatever the flush mode was when the records were written.
func (p *Partition) DurableEnd() int64 {
	high := p.highWatermark.Load()
	if p.replica.IsAlone() {
		return min(high, p.log.DurableOffset())
	}
	if p.durable.always() {
		return high
	}
	return min(high, p.durable.end.Load())
}

// FetchDurable is Fetch of the records below DurableEnd: between that and the high watermark it appends nothing.
func (p *Partition) FetchDurable(dst []byte, offset int64, maxBytes int) (Fetched, error) {
	return p.fetch(dst, offset, maxBytes, p.DurableEnd())
}

// Sync makes durable, in the logs of a majority of the replicas, what was applied before the call; where every entry is, it
// costs nothing. It takes a context because a destination may be led by another broker. Errors are *errcode.Error:
// NOT_LEADER_OR_FOLLOWER, STORAGE_FAILED, REQUEST_TIMED_OUT, SHUTTING_DOWN and UNKNOWN_TOPIC_OR_PARTITION.
func (p *Partition) Sync(context.Context) error {
	if s, entered := p.life.enter(); !entered {
		return p.refusal(p.ops.sync, s)
	}
	defer p.life.work.Done()
	end := p.highWatermark.Load()
	if !p.replica.IsAlone() && p.durable.always() {
		return nil
	}
	if err := p.replica.Sync(p.ops.sync); err != nil {
		return errcode.From(err)
	}
	p.durable.reach(end)
	return nil
}
