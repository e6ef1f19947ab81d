package trial

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/core/metadata/flow"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// layout is the flow on the temporary broker, and what follows from it for a test.
type layout struct {
	*flow.Graph
	partitions map[string]int32
	pipelines  []string
}

func readLayout(ctx context.Context, c *client.Client) (*layout, error) {
	graph, err := resource.ServedFlow(ctx, c)
	if err != nil {
		return nil, err
	}
	l := &layout{Graph: graph, partitions: map[string]int32{}}
	topics, err := c.Topics(ctx)
	for _, t := range topics {
		l.partitions[t.Name] = t.Partitions
		if t.PipelineVersion != 0 {
			l.pipelines = append(l.pipelines, t.Name)
		}
	}
	return l, err
}

// reachedFrom returns the nodes that the records of a producer can pass.
func (l *layout) reachedFrom(topic string, follow flow.Filter) []flow.Node {
	entries := []flow.Node{flow.Pipeline.Named(topic), flow.Topic.Named(topic)}
	return slices.Concat(entries, l.Downstream(follow, entries...))
}

// leadingTo returns a topic or view, and the nodes whose records can reach it.
func (l *layout) leadingTo(name string) []flow.Node {
	targets := []flow.Node{flow.Topic.Named(name), flow.View.Named(name)}
	return slices.Concat(l.Upstream(flow.Carries, targets...), targets)
}

// readsAny reports whether a node has one of the given nodes as a table.
func (l *layout) readsAny(reader flow.Node, nodes []flow.Node) bool {
	return slices.ContainsFunc(l.Into(reader), func(e flow.Edge) bool { return e.Kind == flow.Lookup && slices.Contains(nodes, e.From) })
}

// fillsTableFor reports whether the input of one topic reaches a table in which that of another topic is looked up.
func (l *layout) fillsTableFor(rows, records string) bool {
	filled := l.reachedFrom(rows, flow.Carries)
	return rows != records && slices.ContainsFunc(l.reachedFrom(records, flow.Carries), func(n flow.Node) bool {
		return n.Kind != flow.View && l.readsAny(n, filled)
	})
}

// order is what a test can rely on in the sequence of a topic's records.
type order int

const (
	totalOrder order = iota // one path of single partitions leads to the topic
	keyOrder                // one path leads to it
	noOrder                 // paths merge
)

// orderOf returns the order of a topic or view, given the topics that the test produces to.
func (l *layout) orderOf(name string, produced map[string]bool) order {
	var partitioned bool
	for _, n := range l.leadingTo(name) {
		if n.Kind != flow.Topic {
			continue
		}
		writers := map[flow.Node]bool{}
		for _, e := range l.Writers(n.Name) {
			writers[e.From] = true
		}
		if len(writers) > 1 || len(writers) == 1 && produced[n.Name] && !writers[flow.Pipeline.Named(n.Name)] {
			return noOrder
		}
		partitioned = partitioned || l.partitions[n.Name] > 1
	}
	if partitioned {
		return keyOrder
	}
	return totalOrder
}
