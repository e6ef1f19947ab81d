package lookup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

const (
	// exportWait is how long a link's question waits for a pass. Other requests on its connection wait meanwhile.
	exportWait = 100 * time.Millisecond
	// maxExports bounds the pairs of a topic and a reader in another cluster for which passes run.
	maxExports = 4096
	// A pass for another cluster checks for a cycle when a derivation has delayed it for probeAfter, and relies on a cycle
	// that it has found for cycleLasts.
	probeAfter, cycleLasts = time.Second, time.Minute
)

// exportKey identifies the passes over the fillers of a topic on behalf of a reader in another cluster.
type exportKey struct {
	topic  metadata.TopicID
	waiter string
}

// Fill answers linkquery.Question.Fill. It returns nil once the topic has the results of all records that were acknowledged
// upstream age ago. Otherwise the pass continues, and the link asks again.
func (m *Manager) Fill(ctx context.Context, topic *metadata.Topic, w linkquery.Waiter, age time.Duration) *linkquery.Filler {
	w, ok := w.Via(m.Image().ClusterID(), topic.Name)
	if !ok { // an earlier question on the path covers the topic
		return nil
	}
	c := m.export(topic, w)
	if c == nil {
		return &linkquery.Filler{}
	}
	now := c.now()
	if c.plan().empty() || c.await(ctx, now-max(age, 0), func(time.Duration) time.Duration { return now + exportWait }) {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return &linkquery.Filler{Stuck: c.holder.stuck}
}

// export returns nil if there is no room, or the manager is closed. The table of the result has no copy.
func (m *Manager) export(topic *metadata.Topic, w linkquery.Waiter) *catchUp {
	key := exportKey{topic.ID, fmt.Sprint(w)}
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.exports[key]
	if c == nil {
		if m.closed || len(m.exports) >= maxExports {
			return nil
		}
		t := &table{Manager: m, name: topic.Name, id: topic.ID}
		t.lifetime, t.stop = context.WithCancel(context.Background())
		reader := w.Reader
		if w.Cluster != m.Image().ClusterID() {
			reader.Name = "" // no resource here
		}
		c = &catchUp{table: t, reader: reader, written: map[metadata.TopicID]bool{}, remote: &remoteWaiter{Waiter: w}}
		m.exports[key] = c
	}
	c.table.usedAt.Store(int64(time.Since(m.epoch)))
	return c
}

func (m *Manager) releaseExportsLocked(unused func(*table) bool) {
	maps.DeleteFunc(m.exports, func(_ exportKey, c *catchUp) bool {
		if !unused(c.table) {
			return false
		}
		c.table.stop()
		return true
	})
}

// Depends answers linkquery.Question.Probe: whether the waiter's reader is upstream of a topic, in any cluster and also
// through tables. It is false if a source does not answer.
func (m *Manager) Depends(ctx context.Context, topic string, w linkquery.Waiter) bool {
	image := m.Image()
	w, ok := w.Via(image.ClusterID(), topic)
	if !ok {
		return false
	}
	node := flow.Topic.Named(topic)
	upstream := append(flows.Of(image).Upstream(flow.Any, node), node)
	if w.Cluster == image.ClusterID() && slices.Contains(upstream, w.Reader) {
		return true
	}
	return slices.ContainsFunc(upstream, func(n flow.Node) bool {
		t := image.Topic(n.Name)
		return n.Kind == flow.Topic && t != nil && t.Link != nil && m.Fillers.SourceDepends(ctx, t, w)
	})
}

// remoteWaiter is the reader for which a pass runs, if that is in another cluster. Only the pass uses it.
type remoteWaiter struct {
	linkquery.Waiter
	cycles map[string]time.Time // when a derivation was last found to wait for the reader
}

// isAwaitedBy reports whether a derivation that has delayed the pass since a time may in turn wait for the reader. Both
// would wait forever. It resets since after a check. r may be nil.
func (r *remoteWaiter) isAwaitedBy(ctx context.Context, m *Manager, derivation string, since *time.Time) bool {
	if r == nil {
		return false
	}
	if time.Since(r.cycles[derivation]) < cycleLasts {
		return true
	}
	if time.Since(*since) < probeAfter {
		return false
	}
	defer func() { *since = time.Now() }()
	fresh := linkquery.Waiter{Cluster: r.Cluster, Reader: r.Reader}
	if !slices.ContainsFunc(tablesOf(flows.Of(m.Image()), derivation), func(table string) bool { return m.Depends(ctx, table, fresh) }) {
		return false
	}
	if r.cycles == nil {
		r.cycles = map[string]time.Time{}
	}
	r.cycles[derivation] = time.Now()
	return true
}

// tablesOf returns the tables that a derivation reads, itself or in the write pipelines of its outputs.
func tablesOf(graph *flow.Graph, derivation string) (tables []string) {
	node := flow.Derivation.Named(derivation)
	for _, n := range append(graph.Downstream(func(e flow.Edge) bool { return e.To.Kind == flow.Pipeline }, node), node) {
		for _, e := range graph.Into(n) {
			if e.Kind == flow.Lookup {
				tables = append(tables, e.From.Name)
			}
		}
	}
	return tables
}
