package derive

import (
	"context"
	"iter"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/linkquery"
	"github.com/wasmill/wasmill/core/stream/streamtime"
)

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
	Lanes      eventtime.Producers
}

func (o *Options) unstoredFed(t *metadata.Topic, number int32) bool {
	return o.Flow != nil && o.Flow.UnstoredFed != nil && o.Flow.UnstoredFed(t, number)
}

// remoteReporter is implemented by Topics whose partitions may be led by other brokers.
type remoteReporter interface {
	RemoteReports(ctx context.Context, source string, id uint64) []streamtime.Report
}

func (m *Manager) newGraph() *eventtime.Graph {
	o := &m.options
	g := &eventtime.Graph{Loader: o.Loader, Manual: o.ManualTime, Tasks: m.taskReports}
	if f := o.Flow; f != nil {
		g.Flow = &eventtime.Flow{LinkCurrent: f.LinkCurrent, LinkLanes: f.LinkLanes, SinceDelay: f.SinceDelay, Producers: f.Lanes}
	}
	if others, ok := o.Topics.(remoteReporter); ok {
		g.Remote = others.RemoteReports
	}
	return g
}

func (m *Manager) taskReports(id uint64) (reports []streamtime.Report) {
	for _, t := range m.tasksOf(id) {
		if r, ok := t.report(); ok {
			reports = append(reports, r)
		}
	}
	return reports
}

// Reports returns the event time that a derivation, or the pipeline of a streamtime.PipelineID, has reached in the source
// partitions that this broker leads. A partition is absent until its task has resumed.
func (m *Manager) Reports(id uint64) []streamtime.Report { return m.graph.LocalReports(id) }

// Positions returns, by source partition, the offset before which a derivation's outputs have the results of all records.
// It omits the partitions whose leader does not answer.
func (m *Manager) Positions(ctx context.Context, d *metadata.Derivation) map[int32]int64 {
	positions := map[int32]int64{}
	if source := m.options.Loader.Image().Topic(d.Topic); source != nil {
		for number, r := range m.graph.Reports(ctx, streamtime.Upstream{ID: d.ID, Topic: d.Topic, Partitions: source.Partitions}) {
			positions[number] = r.Next
		}
	}
	return positions
}

// AddStreamTimes sets StreamTime and WaitingFor in the progress of a derivation, as the leader of each partition
// reports them.
func (m *Manager) AddStreamTimes(ctx context.Context, id uint64, progress []Progress) {
	of, exists := m.graph.Upstream(id)
	if !exists || len(m.Pipeline(id).StateNames()) == 0 {
		return
	}
	reports := m.graph.Reports(ctx, of)
	for i := range progress {
		r := reports[progress[i].Partition]
		progress[i].StreamTime, progress[i].WaitingFor = r.StreamTime, r.WaitingFor
	}
}

// Fed reports whether derivations or routes fill a topic or its original, or have written to one of some replicas.
func (m *Manager) Fed(topic *metadata.Topic, replicas iter.Seq2[int32, *partition.Partition]) bool {
	if flows.Fed(m.options.Loader.Image(), topic) {
		return true
	}
	for number, p := range replicas {
		if p.Inflow().Fed || m.options.unstoredFed(topic, number) {
			return true
		}
	}
	return false
}

// Lanes answers linkquery.Question.IdleTimeout for the partitions of a topic that this broker leads.
func (m *Manager) Lanes(ctx context.Context, topic *metadata.Topic, led map[int32]*partition.Partition, timeout time.Duration) []linkquery.Lane {
	return m.graph.Export(ctx, topic, led, timeout)
}
