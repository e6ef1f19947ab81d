package derive

import (
	"context"
	"slices"
	"strconv"
	"time"

	flowgraph "github.com/wasmill/wasmill/core/flow"
	"github.com/wasmill/wasmill/core/internal/transforms/flows"
	"github.com/wasmill/wasmill/core/internal/transforms/linkquery"
	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/metadata"
)

// defaultIdleTimeout is that of metadata.IdleTimeoutAuto, and of a derivation that predates the setting.
const defaultIdleTimeout = 30 * time.Second

// FlowOptions are the parts of a broker that know about other resources of a flow.
type FlowOptions struct {
	// LinkCurrent returns the latest period in which a linked partition has kept up with its source; zero for none.
	LinkCurrent func(t *metadata.Topic, number int32) (since, until time.Time)
	// LinkLanes is link.Lanes.Get.
	LinkLanes func(t *metadata.Topic, idleTimeout time.Duration) map[int32]linkquery.Lane
	// UnstoredFed reports whether a link has copied records into a partition while it could not set Topic.Fed. StoreFed sets it.
	UnstoredFed func(t *metadata.Topic, number int32) bool
	StoreFed    func(context.Context, *metadata.Topic) error
	// NoteRoutes proposes the command.
	NoteRoutes func(context.Context, metadata.NoteRoutes) error
	// Unforeseen is lookup.Manager.Unforeseen.
	Unforeseen func(ctx context.Context, derivation, topic string) (table string, err error)
	// SinceDelay returns the time since the broker last delayed the writes to a partition.
	SinceDelay func(topic metadata.TopicID, number int32) time.Duration
	Lanes      ProducerLanes
}

// ProducerLanes knows the event time that producers have reached in the partitions that this broker leads.
type ProducerLanes interface {
	// Reports describes the records that have passed a topic's write pipeline.
	Reports(*metadata.Topic) []streamtime.Report
	// Produced returns the greatest timestamp that producers have stored in a partition, and the time since their last write.
	Produced(topic metadata.TopicID, number int32) (timestamp int64, ago time.Duration)
}

// remoteReporter is implemented by Topics whose partitions may be led by other brokers.
type remoteReporter interface {
	RemoteReports(ctx context.Context, source string, id uint64) []streamtime.Report
}

// graph implements streamtime.Graph.
type graph struct{ *Manager }

func (m *Manager) newTracker(d *metadata.Derivation) *streamtime.Tracker {
	tracker := streamtime.NewTracker(graph{Manager: m}, d.ID, idleTimeout(d))
	tracker.AwaitsProducers = d.IdleTimeoutMS == metadata.IdleTimeoutAuto
	return tracker
}

func idleTimeout(d *metadata.Derivation) time.Duration {
	switch d.IdleTimeoutMS {
	case metadata.IdleTimeoutOff:
		return streamtime.Forever
	case metadata.IdleTimeoutAuto, 0:
		return defaultIdleTimeout
	}
	return time.Duration(d.IdleTimeoutMS) * time.Millisecond
}

// followsClock reports whether the stream time of d advances while its source is idle. clock is that of the source.
func (o *Options) followsClock(d *metadata.Derivation, clock streamtime.Clock) bool {
	return d.IdleTimeoutMS > 0 || d.IdleTimeoutMS == metadata.IdleTimeoutAuto && (clock == streamtime.BrokerClock || o.ManualTime)
}

// present is streamtime.Present, or its substitute in a test.
func (o *Options) present() int64 {
	if o.ManualTime {
		return streamtime.TestNow.UnixMilli()
	}
	return streamtime.Present()
}

func (g graph) Upstream(id uint64) (streamtime.Upstream, bool) {
	image := g.options.Loader.Image()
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
		Feeders: g.feeders(image, d), Advances: g.options.followsClock(d, streamtime.BrokerClock) && !isLinked(image, d.Topic),
		Auto: !g.options.followsClock(d, streamtime.ProducerClock), OneOfMany: len(d.Inputs) > 0 && !d.IsTail(),
	}
	if s := d.Declared().Shuffle; s != nil && !d.IsTail() {
		of.Tail = s.ID
	}
	return of, true
}

func (g graph) Reports(ctx context.Context, of streamtime.Upstream) map[int32]streamtime.Report {
	all := g.Manager.Reports(of.ID)
	if others, ok := g.options.Topics.(remoteReporter); ok && len(all) < int(of.Partitions) {
		all = append(all, others.RemoteReports(ctx, of.Topic, of.ID)...)
	}
	reports := make(map[int32]streamtime.Report, len(all))
	for _, r := range all {
		if other, twice := reports[r.Partition]; !twice || r.Inflow.End > other.Inflow.End { // a deposed leader has less
			reports[r.Partition] = r
		}
	}
	return reports
}

// feeders returns the derivations, steps and write pipelines that are known to write to the source of d.
func (g graph) feeders(image *metadata.Image, d *metadata.Derivation) (ids []uint64) {
	if d.IsTail() {
		for _, head := range d.Declared().Heads() {
			ids = append(ids, head.ID)
		}
		return ids
	}
	if isLinked(image, d.Topic) {
		return nil
	}
	edges := flows.Of(image).Writers(d.Topic)
	for i := 0; i < len(edges); i++ {
		switch e := edges[i]; {
		// A wrong guess would hold stream time. The records of a derivation show that it writes; those of a pipeline do not.
		case e.From.Kind == flowgraph.Derivation && !e.Possible:
			for _, step := range image.Derivation(e.From.Name).Steps() {
				if e.Kind != flowgraph.Records || step.Output == e.To.Name {
					ids = append(ids, step.ID)
				}
			}
		case e.From.Kind == flowgraph.Pipeline && g.options.Flow != nil:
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

// Positions returns, by source partition, the offset before which a derivation's outputs have the results of all records.
// It omits the partitions whose leader does not answer.
func (m *Manager) Positions(ctx context.Context, d *metadata.Derivation) map[int32]int64 {
	positions := map[int32]int64{}
	if source := m.options.Loader.Image().Topic(d.Topic); source != nil {
		for number, r := range (graph{Manager: m}).Reports(ctx, streamtime.Upstream{ID: d.ID, Topic: d.Topic, Partitions: source.Partitions}) {
			positions[number] = r.Next
		}
	}
	return positions
}

// Reports returns the event time that a derivation, or the pipeline of a streamtime.PipelineID, has reached in the source
// partitions that this broker leads. A partition is absent until its task has resumed.
func (m *Manager) Reports(id uint64) (reports []streamtime.Report) {
	if topic, ok := streamtime.PipelineTopic(id); ok {
		return m.pipelineReports(metadata.TopicID(topic))
	}
	m.mu.Lock()
	var tasks []*task
	if d := m.running[id]; d != nil {
		tasks = d.tasks
	}
	m.mu.Unlock()
	for _, t := range tasks {
		if r, ok := t.report(); ok {
			reports = append(reports, r)
		}
	}
	return reports
}

func (m *Manager) pipelineReports(id metadata.TopicID) []streamtime.Report {
	topic := m.options.Loader.Image().TopicByID(id)
	if topic == nil || m.options.Flow == nil {
		return nil
	}
	reports := m.options.Flow.Lanes.Reports(topic)
	for i := range reports {
		r := &reports[i]
		r.Quiet, r.Stalled = m.options.undelayed(topic, r.Partition, r.Quiet)
	}
	return reports
}

// AddStreamTimes sets StreamTime and WaitingFor in the progress of a derivation, as the leader of each partition
// reports them.
func (m *Manager) AddStreamTimes(ctx context.Context, id uint64, progress []Progress) {
	of, exists := graph{Manager: m}.Upstream(id)
	if !exists || len(m.Pipeline(id).StateNames()) == 0 {
		return
	}
	reports := graph{Manager: m}.Reports(ctx, of)
	for i := range progress {
		r := reports[progress[i].Partition]
		progress[i].StreamTime, progress[i].WaitingFor = r.StreamTime, r.WaitingFor
	}
}

func (o *Options) unstoredFed(t *metadata.Topic, number int32) bool {
	return o.Flow != nil && o.Flow.UnstoredFed != nil && o.Flow.UnstoredFed(t, number)
}

func isLinked(image *metadata.Image, topic string) bool {
	t := image.Topic(topic)
	return t != nil && t.Link != nil
}
