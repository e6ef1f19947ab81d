package maintenance

import (
	"context"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Compaction compacts partitions, one at a time, apart from maintenance, which must not wait for it.
type Compaction struct {
	Catalog *catalog.Catalog
	due     chan struct{}                   // has an element when maintenance has run since
	Holds   func(topic, origin string) bool // see partition.Compaction; may be nil
	Readers *Readers
	// Tombstones is lookup.Manager.Tombstones.
	Tombstones func(topic *metadata.Topic, partition int32) lookup.Tombstones
	TableBytes int64
	Rate       int64 // bytes per second; 0 for no limit
	pace       pace
	Observer   Observer
	Logger     *slog.Logger
	Lifetime   context.Context // of the broker
}

// NewCompaction completes c, whose dependencies must be set.
func NewCompaction(c *Compaction) *Compaction {
	c.due, c.pace = make(chan struct{}, 1), pace{perSecond: c.Rate}
	return c
}

// Observer is the part of broker.Observer that counts compactions.
type Observer interface {
	Compacted(topic string, done log.Compacted)
}

// Notify has all partitions looked at once more. It does not wait.
func (c *Compaction) Notify() {
	select {
	case c.due <- struct{}{}:
	default: // that is to come already
	}
}

func (c *Compaction) Run() {
	for {
		select {
		case <-c.Lifetime.Done():
			return
		case <-c.due:
		}
		unread := c.Readers.unread(c.Lifetime)
		for s := range c.Catalog.States {
			for number, p := range s.Replicas {
				c.partition(s.Name, p, c.Tombstones(s.Meta, number), func() int64 { return unread(s.Meta, number, p) })
			}
		}
	}
}

func (c *Compaction) partition(topic string, p *partition.Partition, tombstones lookup.Tombstones, unread func() int64) {
	start := time.Now()
	done, err := p.Compact(partition.Compaction{
		TableBytes: c.TableBytes, Work: func(bytes int) error { return c.pace.wait(c.Lifetime, bytes) },
		Holds:           func(origin string) bool { return c.Holds != nil && c.Holds(topic, origin) },
		MinTombstoneAge: tombstones.MinAge, KeepsTombstone: tombstones.Keeps, TombstonesDue: tombstones.Due, Unread: unread,
	})
	if err != nil && c.Lifetime.Err() == nil {
		c.Logger.Warn("compaction failed; progress is kept and maintenance will retry", "partition", p.Name(), "error", err)
	}
	if done.Read > 0 {
		c.Observer.Compacted(topic, done)
		c.Logger.Info("log compacted", "partition", p.Name(), "records_removed", done.Records,
			"bytes_before", done.Read, "bytes_after", done.Written, "took", time.Since(start).Round(time.Millisecond))
	}
}

// pace holds work back to so many bytes a second. Not safe for concurrent use.
type pace struct {
	perSecond int64 // 0: no limit
	done      int64 // since began
	began     time.Time
}

// paceStep is how many bytes are done before the time is looked at.
const paceStep = 1 << 20

// wait is called before so many bytes of work. The error is the context's.
func (p *pace) wait(ctx context.Context, bytes int) error {
	if p.done += int64(bytes); p.done < paceStep {
		return nil
	}
	if p.perSecond > 0 {
		due := time.Duration(float64(p.done) / float64(p.perSecond) * float64(time.Second))
		if early := due - time.Since(p.began); early > 0 {
			timer := time.NewTimer(min(early, due))
			defer timer.Stop()
			select {
			case <-timer.C:
			case <-ctx.Done():
			}
		}
	}
	p.began, p.done = time.Now(), 0
	return context.Cause(ctx)
}
