package eventtime

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	flowgraph "github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/linkquery"
	"github.com/wasmill/wasmill/core/stream/streamtime"
	"github.com/wasmill/wasmill/core/stream/transform"
)

const (
	// DefaultIdleTimeout is that of metadata.IdleTimeoutAuto, and of a derivation that predates the setting.
	DefaultIdleTimeout = 30 * time.Second
	// delayedFor is how long writes are reported as delayed after the last delay. It bridges the retries of a producer.
	delayedFor = time.Second
)

// Flow has the fields of derive.FlowOptions that describe links and producers.
type Flow struct {
	LinkCurrent func(t *metadata.Topic, number int32) (since, until time.Time)
	LinkLanes   func(t *metadata.Topic, idleTimeout time.Duration) map[int32]linkquery.Lane
	SinceDelay  func(topic metadata.TopicID, number int32) time.Duration
	Producers   Producers
}

// Producers knows the event time that producers have reached in the partitions that this broker leads.
type Producers interface {
	// Reports describes the records that have passed a topic's write pipeline.
	Reports(*metadata.Topic) []streamtime.Report
	// Produced returns the greatest timestamp that producers have stored in a partition, and the time since their last write.
	Produced(topic metadata.TopicID, number int32) (timestamp int64, ago time.Duration)
}

// Graph finds the writers of topics and collects their reports. It implements streamtime.Graph, and is safe for concurrent use.
type Graph struct {
	Loader *transform.Loader
	Flow   *Flow // may be nil
	Manual bool  // see derive.Options.ManualTime
	// Tasks returns the reports of a step's tasks on this broker.
	Tasks func(id uint64) []streamtime.Report
	// Remote returns the LocalReports of the other brokers that lead a partition of a source. It may be nil.
	Remote func(ctx context.Context, source string, id uint64) []streamtime.Report

	exports exportTrackers
}

// NewTracker returns the tracker that the tasks of a step share.
func (g *Graph) NewTracker(d *metadata.Derivation) *streamtime.Tracker {
	tracker := streamtime.NewTracker(g, d.ID, IdleTimeout(d))
	tracker.AwaitsProducers = d.IdleTimeoutMS == metadata.IdleTimeoutAuto
	return tracker
}

// IdleTimeout returns the time without records after which an input of d is idle.
func IdleTimeout(d *metadata.Derivation) time.Duration {
	switch d.IdleTimeoutMS {
	case metadata.IdleTimeoutOff:
		return streamtime.Forever
	case metadata.IdleTimeoutAuto, 0:
		return DefaultIdleTimeout
	}
	return time.Duration(d.IdleTimeoutMS) * time.Millisecond
}

// FollowsClock reports whether the stream time of d advances while its source is idle. clock is that of the source.
func (g *Graph) FollowsClock(d *metadata.Derivation, clock streamtime.Clock) bool {
	return d.IdleTimeoutMS > 0 || d.IdleTimeoutMS == metadata.IdleTimeoutAuto && (clock == streamtime.BrokerClock || g.Manual)
}

// Present is streamtime.Present, or its substitute in a test.
func (g *Graph) Present() int64 {
	if g.Manual {
		return streamtime.TestNow.UnixMilli()
	}
	return streamtime.Present()
}

// Upstream implements streamtime.Graph.
func (g *Graph) Upstream(id uint64) (streamtime.Upstream, bool) {
	image := g.Loader.Image()
	if topic, ok := streamtime.PipelineTopic(id); ok {
		t := image.TopicByID(metadata.TopicID(topic))
		if t == nil {
			return streamtime.Upstream{}, false
		}
		return streamtime.Upstream{ID: id, Name: t.Name, Topic: t.Name, Partitions: t.Partitions}, true
	}
	if !image.KnewDerivation(id) { // its records arrived before its metadata
		return streamtime.Upstream{ID: id, Name: strconv.FormatUint(id, 10), Partitions: 1}, true
	}
	d := image.DerivationByID(id)
	if d == nil || image.Topic(d.Topic) == nil {
		return streamtime.Upstream{}, false
	}
	of := streamtime.Upstream{
		ID: id, Name: d.Name, Topic: d.Topic, Partitions: image.Topic(d.Topic).Partitions,
		Feeders: g.feeders(image, d), Advances: g.FollowsClock(d, streamtime.BrokerClock) && !IsLinked(image, d.Topic),
		Auto: !g.FollowsClock(d, streamtime.ProducerClock), OneOfMany: len(d.Inputs) > 0 && !d.IsTail(),
	}
	if s := d.Declared().Shuffle; s != nil && !d.IsTail() {
		of.Tail = s.ID
	}
	return of, true
}

// Reports implements streamtime.Graph.
func (g *Graph) Reports(ctx context.Context, of streamtime.Upstream) map[int32]streamtime.Report {
	all := g.LocalReports(of.ID)
	if g.Remote != nil && len(all) < int(of.Partitions) {
		all = append(all, g.Remote(ctx, of.Topic, of.ID)...)
	}
	reports := make(map[int32]streamtime.Report, len(all))
	for _, r := range all {
		if other, twice := reports[r.Partition]; !twice || r.Inflow.End > other.Inflow.End { // a deposed leader has less
			reports[r.Partition] = r
		}
	}
	return reports
}

// LocalReports returns the reports of a step, or of the pipeline of a streamtime.PipelineID, for the source partitions
// that this broker leads.
func (g *Graph) LocalReports(id uint64) []streamtime.Report {
	topicID, ok := streamtime.PipelineTopic(id)
	if !ok {
		return g.Tasks(id)
	}
	topic := g.Loader.Image().TopicByID(metadata.TopicID(topicID))
	if topic == nil || g.Flow == nil {
		return nil
	}
	reports := g.Flow.Producers.Reports(topic)
	for i := range reports {
		r := &reports[i]
		r.Quiet, r.Stalled = g.undelayed(topic, r.Partition, r.Quiet)
	}
	return reports
}

// feeders returns the derivations, steps and write pipelines that are known to write to the source of d.
func (g *Graph) feeders(image *metadata.Image, d *metadata.Derivation) (ids []uint64) {
	if d.IsTail() {
		for _, head := range d.Declared().Heads() {
			ids = append(ids, head.ID)
		}
		return ids
	}
	if IsLinked(image, d.Topic) {
		return nil
	}
	edges := flows.Of(image).Writers(d.Topic)
	for i := 0; i < len(edges); i++ {
		switch e := edges[i]; {
		// A wrong guess would hold stream time. The records of a derivation show that it writes; those of a pipeline do not.
		case e.From.Kind == flowgraph.Derivation && !e.Possible:
			for _, writer := range image.Derivation(e.From.Name).Steps() {
				if e.Kind != flowgraph.Records || writer.Output == e.To.Name {
					ids = append(ids, writer.ID)
				}
			}
		case e.From.Kind == flowgraph.Pipeline && g.Flow != nil:
			id := streamtime.PipelineID(uint64(image.Topic(e.From.Name).ID))
			if slices.Contains(ids, id) {
				continue
			}
			ids = append(ids, id)
			for _, before := range flows.Of(image).Into(e.From) { // with all_writes, it makes dead letters of their records
				if before.Writes() {
					edges = append(edges, before)
				}
			}
		}
	}
	return ids
}

// inflowOf completes what a partition knows of its writers. declared are the feeders of topic, which may be nil.
func (g *Graph) inflowOf(topic *metadata.Topic, number int32, known partition.Inflow, declared []uint64) streamtime.Inflow {
	in := streamtime.Inflow{
		End: known.End, Fed: known.Fed, Feeders: step.DerivationsOf(known.Origins), Produced: streamtime.Unknown, ProducedAgo: streamtime.Forever,
	}
	if topic != nil && topic.Fed && topic.Link == nil { // until then, its original has the watermark
		in.Fed = true
	}
	if topic != nil && slices.ContainsFunc(declared, isPipeline) { // the partition takes routes for producers
		in.Produced, in.ProducedAgo = g.Flow.Producers.Produced(topic.ID, number)
	} else if !known.ProducedAt.IsZero() {
		in.Produced, in.ProducedAgo = known.Produced, time.Since(known.ProducedAt)
	}
	if in.ProducedAgo != streamtime.Forever {
		in.ProducedAgo, _ = g.undelayed(topic, number, in.ProducedAgo)
	}
	return in
}

func isPipeline(id uint64) bool {
	_, ok := streamtime.PipelineTopic(id)
	return ok
}

// undelayed shortens a period without writes to the part in which the broker would have accepted them. stalled is set while
// it does not. topic may be nil.
func (g *Graph) undelayed(topic *metadata.Topic, number int32, quiet time.Duration) (_ time.Duration, stalled string) {
	if topic == nil || g.Flow == nil || g.Manual {
		return quiet, ""
	}
	since := g.Flow.SinceDelay(topic.ID, number)
	if since < min(quiet, delayedFor) {
		stalled = "the broker delays its writes"
	}
	return min(quiet, since), stalled
}

// linkedTopic returns a topic, which is nil if it was deleted, and whether its event time depends on a link.
func (g *Graph) linkedTopic(name string) (*metadata.Topic, bool) {
	source := g.Loader.Image().Topic(name)
	linked := source != nil && source.Link != nil && g.Flow != nil
	return source, linked
}

// IsLinked reports whether a link fills a topic. Such a topic takes no ticks.
func IsLinked(image *metadata.Image, topic string) bool {
	t := image.Topic(topic)
	return t != nil && t.Link != nil
}
