package lookup

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// Unforeseen takes a topic to which a derivation is about to route its first record. It returns a table that the topic fills and
// whose readers may have run without waiting for the derivation, or "".
func (m *Manager) Unforeseen(ctx context.Context, derivation, topic string) (table string, err error) {
	image, router := m.Image(), flow.Derivation.Named(derivation)
	graph, named := flows.Of(image), m.routes.of(ctx, image)
	if slices.ContainsFunc(slices.Concat(graph.From(router), named), func(e flow.Edge) bool { return e.From == router && e.To.Name == topic }) {
		return "", nil
	}
	routed := graph.Assuming(func(n flow.Node) bool { return n == router }, []string{topic})
	reached := routed.Downstream(flow.Internal, flow.Pipeline.Named(topic), flow.Topic.Named(topic))
	for _, e := range graph.Edges() {
		table, reader := e.From.Name, e.To
		if e.Kind != flow.Lookup || table != topic && !slices.Contains(reached, e.From) || !slices.Contains(routed.Fillers(table, reader), router) {
			continue
		}
		if table == topic && slices.Contains(graph.Fillers(table, reader), router) {
			continue
		}
		for _, input := range inputsOf(graph, reader) {
			witnesses := []string{input} // a reader cannot have missed a row while one of them is empty
			if reader.Kind == flow.Derivation && len(graph.Writers(topic)) == 0 {
				witnesses = append(witnesses, topic)
			}
			if written, err := m.allWritten(ctx, image, witnesses); written || err != nil {
				return table, err
			}
		}
	}
	return "", nil
}

// inputsOf returns the topics whose records a pipeline, view or derivation processes.
func inputsOf(graph *flow.Graph, reader flow.Node) (topics []string) {
	for _, e := range graph.Into(reader) {
		if e.Kind == flow.Read {
			topics = append(topics, e.From.Name)
		}
	}
	if topics == nil {
		return []string{reader.Name}
	}
	return topics
}

// allWritten reports whether each of some topics has had a record.
func (m *Manager) allWritten(ctx context.Context, image *metadata.Image, topics []string) (bool, error) {
	for _, name := range topics {
		t := image.Topic(name)
		if t == nil {
			return false, nil
		}
		if ends, err := m.ends(ctx, t, true); err != nil || slices.Max(ends) == 0 {
			return false, err
		}
	}
	return true, nil
}
