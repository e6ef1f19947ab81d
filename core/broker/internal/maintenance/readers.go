package maintenance

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
)

// queuesTimeout bounds how long unavailable queue coordinators delay a pass of compaction.
const queuesTimeout = 2 * time.Second

// Readers knows the positions of the broker's own readers: derivations, sinks and queues, including those of share groups.
// Compaction waits for them. Retention does not, because it bounds both the disk space and the life of personal data.
type Readers struct {
	Catalog *catalog.Catalog
	Image   func() *metadata.Image
	Queues  func(context.Context) ([]queues.View, error)
	Every   time.Duration // the maintenance interval
	Logger  *slog.Logger

	queues  atomic.Pointer[[]queues.View] // the last complete list; nil before the first
	lagging atomic.Pointer[[]api.LaggingReader]
	late    map[readerInReplica]lateness // only Check uses it
}

// reader is one reader of a topic.
type reader struct {
	kind, name string
	// pausedDerivation means that no task notices a loss. Sinks and queues count their losses at any time.
	pausedDerivation bool
	// position returns the first offset that the reader needs. It is 0 if the reader has saved none.
	position func(p *partition.Partition, number int32) (next int64, saved bool)
}

const kindDerivation, kindQueue = "derivation", "queue"

// byTopic lists the readers of each topic and its views.
func (r *Readers) byTopic() map[metadata.TopicID][]reader {
	image, all := r.Image(), map[metadata.TopicID][]reader{}
	add := func(source string, found reader) {
		if v := image.View(source); v != nil {
			source = v.Topic
		}
		if t := image.Topic(source); t != nil && catalog.KeptIn(source) == "" {
			all[t.ID] = append(all[t.ID], found)
		}
	}
	for _, d := range image.Running() {
		for _, step := range d.Steps() {
			add(step.Topic, reader{kindDerivation, d.Name, d.Paused, func(p *partition.Partition, number int32) (int64, bool) {
				return derive.SavedOffset(p, number, step.ID)
			}})
		}
	}
	for _, c := range (metadata.Connectors{Image: image}).List() {
		if c.Kind != string(api.KindSink) {
			continue
		}
		for _, source := range c.Reads {
			add(source, reader{c.Kind, c.Name, false, func(p *partition.Partition, _ int32) (int64, bool) {
				return partition.SavedOffset(p, sink.Origin(c.ID))
			}})
		}
	}
	if queues := r.queues.Load(); queues != nil {
		for _, q := range *queues {
			if q.Detached != "" {
				continue
			}
			add(q.Topic, reader{kindQueue, q.Name, false, func(_ *partition.Partition, number int32) (int64, bool) {
				if int(number) >= len(q.Settled) {
					return 0, false
				}
				return q.Settled[number], true
			}})
		}
	}
	return all
}

// unread returns partition.Compaction.Unread for one pass over the replicas. The first compacted topic has the queues listed.
// Until that has succeeded once, any record may be unread.
func (r *Readers) unread(ctx context.Context) func(*metadata.Topic, int32, *partition.Partition) int64 {
	readers := sync.OnceValue(func() map[metadata.TopicID][]reader {
		limited, cancel := context.WithTimeout(ctx, queuesTimeout)
		defer cancel()
		if queues, err := r.Queues(limited); err == nil {
			r.queues.Store(&queues)
		} else if ctx.Err() == nil {
			r.Logger.Warn("compaction cannot list the queues, and waits at their last known positions", "error", err)
		}
		return r.byTopic()
	})
	return func(t *metadata.Topic, number int32, p *partition.Partition) int64 {
		unread := int64(math.MaxInt64)
		if catalog.KeptIn(t.Name) != "" {
			return unread
		}
		for _, each := range readers()[t.ID] {
			next, _ := each.position(p, number)
			unread = min(unread, next)
		}
		if r.queues.Load() == nil {
			return 0
		}
		return unread
	}
}

// Lagging returns the findings of the last Check, which the caller must not modify.
func (r *Readers) Lagging() []api.LaggingReader {
	if found := r.lagging.Load(); found != nil {
		return *found
	}
	return nil
}

type readerInReplica struct {
	kind, name string
	replica    *partition.Partition
}

// lateness describes a reader that has held back compaction for too long.
type lateness struct {
	checks int   // in a row, since its lag was last below lag
	lag    int64 // at the first of them
}

// Check finds the lagging readers of the partitions that this broker leads. It is called once per maintenance interval.
func (r *Readers) Check(now time.Time) {
	var found []api.LaggingReader
	readers, late := r.byTopic(), map[readerInReplica]lateness{}
	for t := range r.Catalog.States {
		for _, each := range readers[t.ID] {
			for number, p := range t.Replicas {
				if !p.Leads() {
					continue
				}
				next, saved := each.position(p, number)
				bounds, finding := p.Bounds(), api.LaggingReader{Kind: each.kind, Name: each.name, Topic: t.Name}
				if each.pausedDerivation && saved {
					finding.Missed = max(0, bounds.LogStart-next)
				}
				if since := r.heldSince(t, each, p, next, now); !since.IsZero() {
					key := readerInReplica{each.kind, each.name, p}
					if late[key] = r.late[key].next(bounds.HighWatermark - next); late[key].checks > graceIntervals {
						finding.HeldSince = since.UTC()
					}
				}
				if finding.Missed > 0 || !finding.HeldSince.IsZero() {
					found = finding.AddTo(found)
				}
			}
		}
	}
	r.late = late
	r.lagging.Store(&found)
}

// next counts a check. The count restarts while the reader gains ground, as a new reader of old records does.
func (l lateness) next(lag int64) lateness {
	if l.checks == 0 || lag < l.lag {
		return lateness{1, lag}
	}
	return lateness{l.checks + 1, l.lag}
}

// heldSince returns the time of a reader's first unread record in a compacted topic, if that is too long ago.
func (r *Readers) heldSince(t *catalog.TopicState, each reader, p *partition.Partition, next int64, now time.Time) time.Time {
	limit := t.Config.TombstoneRetention
	if deadline := t.Config.MaxCompactionLag; deadline > 0 {
		limit = min(limit, deadline)
	}
	if !t.Meta.Compacted() || t.Config.MaxCompactionLag > 0 && each.kind == kindDerivation { // Deadlines reports the derivation
		return time.Time{}
	}
	since, err := p.AppendedAt(next)
	if err != nil {
		r.Logger.Warn("cannot check the lag of a reader", "partition", p.Name(), "kind", each.kind, "name", each.name, "error", err)
	}
	if now.Sub(since) <= max(limit, graceIntervals*r.Every) {
		return time.Time{}
	}
	return since
}
