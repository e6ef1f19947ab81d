package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Layout describes the cluster and some of its topics and views.
type Layout struct {
	ClusterID  string
	Controller int32  // one of Nodes; every broker takes administrative requests
	Nodes      []Node // the reachable brokers with the caller's Kafka listener, by id
	Topics     []TopicLayout
}

// TopicLayout describes a topic or a view. With Err, only Name is set.
type TopicLayout struct {
	Name        string
	Err         error
	ID          [16]byte
	View        bool
	Internal    bool
	Replication int16
	Config      map[string]string // the keys that are set; of a view, those of its topic
	Partitions  []PartitionLayout // by number; shared by a topic and its views
}

// Allow returns the error for a topic or view that the caller may not describe. It is called after each lookup, so that
// it covers what was found, and its error replaces any other.
type Allow func(name string) error

// Topology resolves the names and ids of topics and views, and describes where their partitions are. It is safe for
// concurrent use.
type Topology struct {
	Locator   *Locator
	Meta      *controller.Controller
	Catalog   *catalog.Catalog
	Fresh     *reconcile.Freshness
	Directory *remote.Directory

	uuids catalog.UUIDs
}

// Self is the number of this broker.
func (t *Topology) Self() int32 { return NodeID(string(t.Locator.Cluster.ID)) }

// Node implements broker.Topology.Node.
func (t *Topology) Node(ctx context.Context, brokerID string) (Node, error) {
	n, ok := t.Locator.Node(ctx, raft.ServerID(brokerID))
	if !ok {
		return Node{}, errcode.New(errcode.NotLeaderOrFollower, "broker %s is unreachable or lacks the Kafka listener", brokerID)
	}
	return n, nil
}

// Names lists, in order, the topics and views for which show returns true.
func (t *Topology) Names(show func(name string, view bool) bool) (names []string) {
	table := t.Catalog.Table()
	for name := range table.Topics.All() {
		if show(name, false) {
			names = append(names, name)
		}
	}
	for name := range table.AllViews(t.Meta.Image()) {
		if show(name, true) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// NameOf returns the name of the topic or view with an id. A known id costs no I/O.
func (t *Topology) NameOf(ctx context.Context, id catalog.UUID) (string, error) {
	name, mayBeNew := t.uuids.Name(t.Meta.Image(), t.Catalog.Table(), id)
	if name == "" && mayBeNew {
		if err := t.refresh(ctx); err != nil {
			return "", err
		}
		name, _ = t.uuids.Name(t.Meta.Image(), t.Catalog.Table(), id)
	}
	if name == "" {
		return "", errcode.New(errcode.UnknownTopicOrPartition, "there is no topic or view with the id %x", id)
	}
	return name, nil
}

// Lookup implements broker.Topology.Lookup.
func (t *Topology) Lookup(ctx context.Context, allow Allow, names ...string) []TopicLayout {
	found, _ := t.find(ctx, allow, names)
	return found
}

// Describe implements broker.Topology.Describe.
func (t *Topology) Describe(ctx context.Context, allow Allow, names []string) (*Layout, error) {
	topics, states := t.find(ctx, allow, names)
	known := slices.DeleteFunc(slices.Clone(states), func(s *catalog.TopicState) bool { return s == nil })
	nodes, partitions, err := t.Locator.Locate(ctx, known)
	if err != nil {
		return nil, err
	}
	for i, s := range states {
		if s != nil {
			topics[i].Partitions = partitions[s.ID]
		}
	}
	l := &Layout{ClusterID: t.Meta.Image().ClusterID(), Controller: t.Self(), Nodes: nodes, Topics: topics}
	leader := NodeID(string(t.Meta.Leader()))
	if slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == leader }) {
		l.Controller = leader
	}
	return l, nil
}

// find authorizes and resolves names. It gets the newest metadata, once, before it calls a name unknown.
func (t *Topology) find(ctx context.Context, allow Allow, names []string) ([]TopicLayout, []*catalog.TopicState) {
	topics, states := make([]TopicLayout, len(names)), make([]*catalog.TopicState, len(names))
	var refreshed bool
	var stale error
	for i, name := range names {
		topics[i], states[i] = t.resolve(allow, name)
		if !errcode.Is(topics[i].Err, errcode.UnknownTopicOrPartition) {
			continue
		}
		if !refreshed {
			refreshed, stale = true, t.refresh(ctx)
			topics[i], states[i] = t.resolve(allow, name)
		}
		if stale != nil {
			topics[i], states[i] = TopicLayout{Name: name, Err: stale}, nil
		}
	}
	return topics, states
}

func (t *Topology) resolve(allow Allow, name string) (TopicLayout, *catalog.TopicState) {
	loading := t.Catalog.Table().LoadingView(t.Meta.Image(), name) // first, as it may be published meanwhile
	s, v, err := t.Catalog.Source(name)
	if err != nil && loading != nil {
		s, v, err = loading.Source.Now(), loading, nil
	}
	if refused := allow(name); refused != nil {
		err = refused
	} else if invalid := metadata.CheckName(errcode.InvalidTopic, "topic", name); invalid != nil {
		err = invalid
	}
	if err != nil {
		return TopicLayout{Name: name, Err: err}, nil
	}
	return TopicLayout{
		Name: name, ID: catalog.UUIDOf(t.Meta.Image().ClusterID(), s.Topic, v), View: v != nil,
		Internal: catalog.KeptIn(name) != "", Replication: s.Meta.Replication, Config: maps.Clone(s.Meta.Config),
		Partitions: make([]PartitionLayout, len(s.Places)),
	}, s
}

func (t *Topology) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, request.LookupWait)
	defer cancel()
	if len(t.Directory.Others()) == 0 {
		return nil // a change returns only when this broker serves it
	}
	if err := t.Fresh.Refresh(ctx); err != nil {
		return err
	}
	return t.Fresh.ServeAll(ctx)
}
