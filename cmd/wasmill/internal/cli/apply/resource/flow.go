package resource

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata/flow"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// AddToFlow adds a resource, and the topics that it names, to a graph. It ignores the kinds through which no records flow.
func AddToFlow(b *flow.Builder, r Resource) {
	if _, hidden := r.(Unreadable); hidden {
		return
	}
	for _, need := range r.Needs() {
		if need.Kind == KindTopic && !need.Optional {
			b.Topic(need.Name) // a view of that name takes precedence
		}
	}
	switch r := r.(type) {
	case *Topic:
		b.Topic(r.Name)
	case *Pipeline:
		b.Pipeline(r.Topic, r.Stages.inFlow(), r.allWrites())
	case *View:
		b.View(r.Name, r.Topic, r.Stages.inFlow())
	case *Derivation:
		b.Derivation(r.Name, r.Topic, r.Output, r.Stages.inFlow())
		b.Inputs(r.Name, r.spec().Sources()...)
	case *Sink:
		var replies string
		if r.HTTP != nil {
			replies = r.HTTP.ReplyTopic
		}
		b.Sink(r.Name, r.Topic, r.DeadLetterTopic, replies)
	case *Source:
		b.Source(r.Name, r.Topic)
	}
}

func (stages Stages) inFlow() (all []flow.Stage) {
	for _, s := range stages {
		// Routes are left out: with ACLs, they are all topics that the stage's author may write.
		all = append(all, flow.Stage{Module: s.Module, Config: s.Config, DeadLetterTopic: s.DeadLetterTopic, Tables: Stages{s}.tables()})
	}
	return all
}

// tables includes the default tables, which only the broker can confirm.
func (stages Stages) tables() (names []string) {
	for _, s := range stages {
		names = slices.Concat(names, s.Tables, configuredTables(s.Config))
	}
	return names
}

// ServedFlow returns the graph that a cluster with deployments serves.
func ServedFlow(ctx context.Context, c *client.Client) (*flow.Graph, error) {
	served, err := client.Deployments{Client: c}.Flow(ctx)
	if err != nil {
		return nil, err
	}
	node := func(n api.FlowNode) flow.Node { return flow.Kind(n.Kind).Named(n.Name) }
	var nodes []flow.Node
	for _, n := range served.Nodes {
		nodes = append(nodes, node(n))
	}
	var edges []flow.Edge
	for _, e := range served.Edges {
		edges = append(edges, flow.Edge{From: node(e.From), To: node(e.To), Kind: flow.EdgeKind(e.Kind), Possible: e.Possible})
	}
	return flow.New(nodes, edges), nil
}
