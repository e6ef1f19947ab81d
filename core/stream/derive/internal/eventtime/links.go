package eventtime

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/linkquery"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

const (
	// linkBehindAfter is behindAfter for the link that fills the source. It exceeds the wait of a link's fetch.
	linkBehindAfter = 2 * time.Second
	// maxExportTrackers bounds the pairs of a topic and an idle timeout that are tracked for links.
	maxExportTrackers = 1024
	// keepExportTracker is how long such a pair is tracked after its last question.
	keepExportTracker = time.Minute
)

// Origins implements streamtime.Graph.
func (g *Graph) Origins(of streamtime.Upstream, timeout time.Duration) (map[int32]streamtime.Origin, bool) {
	topic, linked := g.linkedTopic(of.Topic)
	if !linked {
		return nil, false
	}
	lanes := g.Flow.LinkLanes(topic, timeout)
	origins := make(map[int32]streamtime.Origin, len(lanes))
	for number, l := range lanes {
		origins[number] = l.Origin
	}
	return origins, lanes == nil || len(lanes) > 0
}

// exportTrackers has the trackers that answer the links of other clusters. The zero value is ready.
type exportTrackers struct {
	mu  sync.Mutex // guards all
	all map[exportKey]*exportTracker
}

type exportKey struct {
	topic   metadata.TopicID
	timeout time.Duration
}

type exportTracker struct {
	*streamtime.Tracker
	usedAt time.Time
}

func (e *exportTrackers) get(g *Graph, key exportKey) *streamtime.Tracker {
	e.mu.Lock()
	defer e.mu.Unlock()
	t := e.all[key]
	if t == nil {
		if e.all == nil {
			e.all = map[exportKey]*exportTracker{}
		}
		maps.DeleteFunc(e.all, func(_ exportKey, t *exportTracker) bool { return time.Since(t.usedAt) > keepExportTracker })
		if t = (&exportTracker{Tracker: streamtime.NewTracker(g, 0, key.timeout)}); len(e.all) < maxExportTrackers {
			e.all[key] = t
		}
	}
	t.usedAt = time.Now()
	return t.Tracker
}

// Export answers linkquery.Question.IdleTimeout for the partitions of a topic that this broker leads.
func (g *Graph) Export(ctx context.Context, topic *metadata.Topic, led map[int32]*partition.Partition, timeout time.Duration) (lanes []linkquery.Lane) {
	if topic.Link != nil {
		return g.relay(topic, led, timeout)
	}
	declared := g.feeders(g.Loader.Image(), &metadata.Derivation{Topic: topic.Name})
	for number, p := range led {
		known := p.Inflow()
		in := g.inflowOf(topic, number, known, declared)
		l := linkquery.Lane{Partition: number}
		l.Fed = in.Fed || len(declared) > 0
		if l.Quiet = streamtime.Forever; l.Fed {
			l.Watermark, _ = g.exports.get(g, exportKey{topic.ID, timeout}).Watermark(ctx, in, declared...)
			l.Holder, l.Timer.Holder = "", "" // the link's user may not describe them
		}
		if timeout != streamtime.Forever {
			l.Quiet, _ = g.undelayed(topic, number, l.Quiet)
		}
		l.End = p.Inflow().End // last: it has the records that the watermark covers
		lanes = append(lanes, l)
	}
	return lanes
}

// relay is Export for a topic that is itself a copy, and so has the offsets of its original.
func (g *Graph) relay(topic *metadata.Topic, led map[int32]*partition.Partition, timeout time.Duration) (lanes []linkquery.Lane) {
	original := g.Flow.LinkLanes(topic, timeout)
	for number, p := range led {
		l, known := original[number]
		if !known && (original == nil || len(original) > 0) {
			continue
		}
		if !known {
			l.Partition, l.Quiet, l.End = number, streamtime.Forever, p.Inflow().End
		}
		since, until := g.Flow.LinkCurrent(topic, number)
		if time.Since(until) > linkBehindAfter {
			l.Quiet, l.Stalled = 0, true
		} else if timeout != streamtime.Forever {
			l.Quiet = min(l.Quiet, until.Sub(since))
		}
		lanes = append(lanes, l)
	}
	return lanes
}
