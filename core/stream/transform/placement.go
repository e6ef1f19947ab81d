package transform

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/shuffle"
)

// Placement finds out how the records of a key are spread over the partitions of a topic.
type Placement struct {
	Loader *Loader
	Image  *metadata.Image
	Graph  *flow.Graph // of Image
}

// Rekeys reports whether a stage is known to set keys.
func (p Placement) Rekeys(ctx context.Context, stages []metadata.Stage) bool {
	described, _ := p.Loader.ShuffleStages(ctx, p.Image, stages) // their owner reports a module that is unavailable
	return shuffle.Has(described, builtin.SetsKeys)
}

// keepsNumbers selects the edges along which a record keeps its partition number, if a topic has its own number of
// partitions or the given one.
func (p Placement) keepsNumbers(ctx context.Context, topic string, partitions int32) flow.Filter {
	return func(e flow.Edge) bool {
		if e.To.Kind != flow.Derivation {
			return e.Kind == flow.Records && (e.From.Kind == flow.Derivation || e.From.Kind == flow.Pipeline)
		}
		d := p.Image.Derivation(e.To.Name)
		n := p.Image.Topic(d.Output).Partitions
		equal := n == p.Image.Topic(d.Topic).Partitions || d.Topic == topic && n == partitions
		return e.Kind == flow.Read && equal && n > 1 && p.keepsPlaces(ctx, d)
	}
}

// keepsPlaces reports whether a derivation writes a record with an unchanged key under its source partition's number.
func (p Placement) keepsPlaces(ctx context.Context, d *metadata.Derivation) bool {
	if len(d.Inputs) > 0 {
		return false
	}
	if d.OnRows() {
		return d.Shuffle == nil && d.Rows.KeepsKeys && d.Rows.Stage == len(d.Stages)
	}
	if d.KeepsPartitions() {
		return !p.Rekeys(ctx, d.Stages)
	}
	stages, _ := p.Loader.ShuffleStages(ctx, p.Image, d.Stages) // the derivation reports a module that is unavailable
	return shuffle.KeepsPlaces(stages) && !d.Shuffle.Orders(d.Stages)
}

func topicNames(nodes []flow.Node) (names []string) {
	for _, n := range nodes {
		if n.Kind == flow.Topic {
			names = append(names, n.Name)
		}
	}
	return names
}

// Followers returns metadata.AlterTopic.Followers.
func (p Placement) Followers(ctx context.Context, topic string, partitions int32) []string {
	return topicNames(p.Graph.Downstream(p.keepsNumbers(ctx, topic, partitions), flow.Topic.Named(topic)))
}

// origins returns a topic and those whose partition numbers its records keep.
func (p Placement) origins(ctx context.Context, topic string) []string {
	return append(topicNames(p.Graph.Upstream(p.keepsNumbers(ctx, "", 0), flow.Topic.Named(topic))), topic)
}

// Scattered reports whether a topic gets the records of a key in several partitions: from a topic that has grown, or
// from a write pipeline, which leaves a record in the partition of its old key.
func (p Placement) Scattered(ctx context.Context, topic string) bool {
	return slices.ContainsFunc(p.origins(ctx, topic), func(name string) bool {
		pipeline := p.Image.Pipeline(name)
		return name != topic && p.Image.Topic(name).Grown() || pipeline != nil && p.Rekeys(ctx, pipeline.Stages)
	})
}

// Merged reports whether a rekey upstream has merged the rows of several partitions, and nothing has put them in order since.
// Totals are no such rows: the last one counts, whatever its timestamp.
func (p Placement) Merged(ctx context.Context, topic string) (merged bool) {
	unordered := func(e flow.Edge) bool {
		if e.Kind != flow.Records && e.Kind != flow.Route {
			return e.Kind == flow.Read
		}
		to := p.Image.Topic(e.To.Name)
		return !e.Possible && to != nil && !to.Compacted()
	}
	for _, n := range append(p.Graph.Upstream(unordered, flow.Topic.Named(topic)), flow.Topic.Named(topic)) {
		if t := p.Image.Topic(n.Name); n.Kind == flow.Topic && t != nil {
			merged = merged || t.Merged && !t.Compacted()
		}
		if n.Kind != flow.Derivation {
			continue
		}
		d := p.Image.Derivation(n.Name)
		stages, err := p.Loader.ShuffleStages(ctx, p.Image, d.Stages)
		if err != nil || !shuffle.PassesRows(stages) || d.KeepsState(p.Image) && d.Shuffle == nil && !shuffle.Has(stages, builtin.Deduplicates) {
			return false
		}
		merged = merged || shuffle.Has(stages, builtin.SetsKeys) && p.Spread(d.Sources())
	}
	return merged
}

// Spread reports whether some sources have more than one partition in all.
func (p Placement) Spread(sources []string) bool {
	t := p.Image.Topic(sources[0])
	return len(sources) > 1 || t != nil && t.Partitions > 1
}

// ReachesTable reports whether the tombstones of some nodes can reach a compacted topic, or are in one.
func (p Placement) ReachesTable(ctx context.Context, from ...flow.Node) bool {
	passes := func(n flow.Node) bool {
		if n.Kind != flow.Derivation {
			return true
		}
		stages, _ := p.Loader.ShuffleStages(ctx, p.Image, p.Image.Derivation(n.Name).Stages) // it reports the error itself
		return !shuffle.Has(stages, builtin.EmitsState)
	}
	follows := func(e flow.Edge) bool {
		return (e.Kind == flow.Read || e.Kind == flow.Records || e.Kind == flow.Route && !e.Possible) && passes(e.From)
	}
	return slices.ContainsFunc(topicNames(slices.Concat(from, p.Graph.Downstream(follows, from...))), func(name string) bool {
		t := p.Image.Topic(name)
		return t != nil && t.Compacted()
	})
}

// ReachesStreamTime reports whether the records of a node reach a stage that may use stream time, or it has one itself.
func (p Placement) ReachesStreamTime(ctx context.Context, from flow.Node) bool {
	return slices.ContainsFunc(append(p.Graph.Downstream(certainly, from), from), func(n flow.Node) bool {
		d := p.Image.Derivation(n.Name)
		if n.Kind != flow.Derivation || d == nil || !d.KeepsState(p.Image) {
			return false
		}
		stages, err := p.Loader.ShuffleStages(ctx, p.Image, d.Stages)
		predatesIDs := !slices.ContainsFunc(stages, func(s shuffle.Stage) bool { return s.Stateful })
		return err != nil || predatesIDs || shuffle.UsesTime(stages)
	})
}

// Partitioners returns how many partitioners decide where a topic's records are, and whether the broker's is among them.
func (p Placement) Partitioners(ctx context.Context, topic string) (count int, hashed bool) {
	const broker = "" // any other partitioner is that of a topic's producers
	partitioners, keeps := map[string]bool{}, p.keepsNumbers(ctx, "", 0)
	for _, name := range p.origins(ctx, topic) {
		writers := slices.DeleteFunc(p.Graph.Writers(name), func(e flow.Edge) bool { return e.Possible || e.From.Kind == flow.Link })
		if len(writers) == 0 {
			partitioners[name] = true
		}
		for _, e := range writers {
			if !keeps(e) || !slices.ContainsFunc(p.Graph.Into(e.From), keeps) {
				partitioners[broker] = true
			}
		}
	}
	return len(partitioners), partitioners[broker]
}
