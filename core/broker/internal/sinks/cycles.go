package sinks

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// identifyTimeout bounds the delay that an unreachable cluster adds to a check.
const identifyTimeout = 3 * time.Second

// Cycles finds the cycles that leave the cluster through a sink to a cluster. A hop count would end those only
// after many duplicates. A change that closes one is refused if the sink's cluster answers; otherwise the sink halts.
type Cycles struct{ Sinks *Service }

// clusterSink is a sink with a sink.ClusterDriver.
type clusterSink struct {
	*metadata.Connector
	spec        api.SinkSpec
	driver      driver
	remoteTopic string // "" for a sink with another driver
}

func clusterSinkOf(c *metadata.Connector, spec api.SinkSpec) clusterSink {
	k := clusterSink{Connector: c, spec: spec}
	k.driver, _ = driverOf(spec)
	if d, ok := k.driver.Driver.(sink.ClusterDriver); ok {
		k.remoteTopic = d.RemoteTopic(spec)
	}
	return k
}

// remoteCluster is the id of the cluster that one version of a sink writes to.
type remoteCluster struct {
	version uint64
	id      string
}

func (k clusterSink) node() flow.Node { return flow.Sink.Named(k.Name) }

// returnsFrom reports whether the sink's records arrive in this cluster, given the id of the cluster that it writes to.
func (k clusterSink) returnsFrom(image *metadata.Image, cluster string) bool {
	t := image.Topic(k.remoteTopic)
	return t != nil && cluster != "" && (cluster == image.ClusterID() || t.Link != nil && strings.HasPrefix(t.Link.Source, cluster+"/"))
}

func (k clusterSink) addTo(b *flow.Builder) {
	b.Sink(k.Name, k.spec.Topic, k.spec.DeadLetterTopic, "") // it may not be stored yet
	b.Returns(k.Name, k.remoteTopic)
}

// runningClusterSinks returns the sinks whose remote topic has the name of a local topic, so that their records may return.
// It omits paused sinks, which check for themselves when they are resumed.
func runningClusterSinks(image *metadata.Image) (found []clusterSink) {
	for _, c := range (metadata.Connectors{Image: image}).List() {
		var spec api.SinkSpec
		if c.Kind != string(api.KindSink) || c.Paused || json.Unmarshal(c.Spec, &spec) != nil {
			continue
		}
		if k := clusterSinkOf(c, spec); image.Topic(k.remoteTopic) != nil {
			found = append(found, k)
		}
	}
	return found
}

// graphWith returns the graph in which the records of the sinks return.
func graphWith(image *metadata.Image, sinks []clusterSink) *flow.Graph {
	b := flows.Builder(image)
	for _, k := range sinks {
		k.addTo(b)
	}
	return b.Graph()
}

// onCycles returns the nodes that share a cycle with n.
func onCycles(g *flow.Graph, n flow.Node) []flow.Node {
	downstream := g.Downstream(flow.Carries, n)
	return slices.DeleteFunc(g.Upstream(flow.Carries, n), func(other flow.Node) bool { return !slices.Contains(downstream, other) })
}

// circles reports whether the records of a sink that writes to a cluster reach the sink again.
func (c Cycles) circles(ctx context.Context, image *metadata.Image, k clusterSink, cluster string) bool {
	if !k.returnsFrom(image, cluster) {
		return false
	}
	others := slices.DeleteFunc(runningClusterSinks(image), func(other clusterSink) bool { return other.Name == k.Name })
	suspects := onCycles(graphWith(image, append(slices.Clip(others), k)), k.node())
	others = slices.DeleteFunc(others, func(other clusterSink) bool {
		return !slices.Contains(suspects, other.node()) || !other.returnsFrom(image, c.clusterOf(ctx, other))
	})
	return len(suspects) > 0 && graphWith(image, append(others, k)).Path(flow.Carries, k.node(), k.node()) != nil
}

// clusterOf returns the id of the cluster that a stored sink writes to, or "" if that does not answer.
func (c Cycles) clusterOf(ctx context.Context, k clusterSink) (id string) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	in, err := c.Sinks.Connectors.Open(ctx, api.KindSink, k.Name)
	if err != nil || in.Connector.Version != k.Version || in.SecretsErr != nil {
		return ""
	}
	known := &c.Sinks.localOf(in.Connector.ID).cluster
	if known.Load() == nil || known.Load().version != k.Version {
		remember := func(_ context.Context, id string) error {
			known.Store(&remoteCluster{k.Version, id})
			return nil
		}
		env := sink.Env{Spec: k.spec, Secrets: in.Secrets, Dialer: in.Outbound, CheckCluster: remember}
		env.AWSIdentity = func() (awsauth.Provider, error) { return c.Sinks.AWS.For("sink", k.Name) }
		_ = k.driver.Verify(ctx, env, nil) // the id is known even if the topic is missing
	}
	if r := known.Load(); r != nil && r.version == k.Version {
		return r.id
	}
	return ""
}

// guard returns sink.Env.CheckCluster for a sink.
func (c Cycles) guard(in *connectors.Instance, spec api.SinkSpec) func(context.Context, string) error {
	type check struct {
		image   *metadata.Image
		cluster string
	}
	k := clusterSinkOf(in.Connector, spec)
	var passed atomic.Pointer[check]
	return func(ctx context.Context, cluster string) error {
		now := check{cmp.Or(in.Proposed, c.Sinks.Image()), cluster}
		if last := passed.Load(); last != nil && *last == now {
			return nil
		}
		if c.circles(ctx, now.image, k, cluster) {
			return sink.Haltf("the records of remote topic %q reach the sink, so they would circle forever; "+
				"choose another topic, or remove a step that brings them back", k.remoteTopic)
		}
		passed.Store(&now)
		return nil
	}
}

// readsLink returns sink.Env.ReadsLink for a sink.
func (c Cycles) readsLink(name string) func() bool {
	type result struct {
		image  *metadata.Image
		linked bool
	}
	var last atomic.Pointer[result]
	return func() bool {
		image, r := c.Sinks.Image(), last.Load()
		if r == nil || r.image != image {
			upstream := flows.Of(image).Upstream(flow.Carries, flow.Sink.Named(name))
			r = &result{image, slices.ContainsFunc(upstream, func(n flow.Node) bool { return n.Kind == flow.Link })}
			last.Store(r)
		}
		return r.linked
	}
}

// Refuse returns INVALID_PIPELINE for a change of the metadata that would close a cycle through a running sink.
func (c Cycles) Refuse(ctx context.Context, command metadata.Command) error {
	switch command.(type) {
	case metadata.SetPipeline, metadata.PutView, metadata.PutDerivation, metadata.SwitchFlow:
	default:
		return nil
	}
	old := c.Sinks.Image()
	sinks := runningClusterSinks(old)
	if len(sinks) == 0 {
		return nil
	}
	next, _, err := metadata.Apply(old, metadata.Entry{At: time.Now(), Command: command})
	if err != nil {
		return nil // the proposal reports it
	}
	before := graphWith(old, sinks)
	sinks = runningClusterSinks(next)
	after := graphWith(next, sinks)
	for _, k := range sinks {
		// Only a change that adds to a possible cycle is worth a request to the remote cluster.
		was := onCycles(before, k.node())
		added := slices.ContainsFunc(onCycles(after, k.node()), func(n flow.Node) bool { return !slices.Contains(was, n) })
		if !added || !c.circles(ctx, next, k, c.clusterOf(ctx, k)) {
			continue
		}
		through := k.driver.variant.Variant
		if c.Sinks.Guard.Permits(ctx, auth.DescribeConfigs, auth.Sink.Named(k.Name)) {
			through = fmt.Sprintf("sink %s and its remote topic %s", k.Name, k.remoteTopic)
		}
		return errcode.New(errcode.InvalidPipeline, "the change would close a cycle through %s, in which records circle forever; "+
			"write to another topic, or list a stage's destinations in its routes if its configuration only mentions one", through)
	}
	return nil
}
