package broker

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/links"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/linkquery"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// linkQueryWait bounds the answer to a link's question.
const linkQueryWait = 3 * time.Second

// Answer answers the question of another cluster's link about a topic or view. It needs the right to read that, and
// names nothing upstream.
func (p *Partitions) Answer(ctx context.Context, name string, q linkquery.Question) (a linkquery.Answer, _ error) {
	b := p.b
	if q.Forwards {
		return p.answerSink(ctx, name)
	}
	if err := b.guard.AllowSource(ctx, auth.Read, name); err != nil {
		return a, err
	}
	if q.Fill != nil || q.Growth || q.Promotion { // a filler or an addition that was acknowledged elsewhere counts
		if err := b.writer.Fresh.Refresh(ctx); err != nil {
			return a, err
		}
	}
	t, _, err := b.writer.Source(name)
	if err != nil {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, linkQueryWait)
	defer cancel()
	if q.Fill != nil {
		a.Behind = b.tables.Copies.Fill(ctx, t.Meta, *q.Fill, time.Duration(q.AgeMS)*time.Millisecond)
	}
	if q.Probe != nil {
		a.Depends = b.tables.Copies.Depends(ctx, t.Name, *q.Probe)
	}
	if q.IdleTimeout > 0 {
		led := maps.Collect(t.Replicas)
		maps.DeleteFunc(led, func(_ int32, p *partition.Partition) bool { return !p.Leads() })
		a.Lanes = b.derivations.Manager.Lanes(ctx, t.Meta, led, q.IdleTimeout)
	}
	if q.Aliases {
		report, err := p.aliases.Of(ctx, b.writer.Loader, t.Meta)
		if err != nil {
			return a, err
		}
		a.Aliases, a.AliasDigest = report.List, report.Digest
	}
	now := t.Now().Meta
	if q.Promotion && name == t.Name { // a view has other records than its topic
		a.Promotion, a.Follows = links.Lineage(t.Now())
	}
	if q.Growth {
		if now, err = b.deployments.WithBoundaries(ctx, now); err != nil {
			return a, err
		}
		a.Growth = shape.Convert(now.Growth, func(g metadata.Growth) linkquery.Growth { return linkquery.Growth(g) })
	}
	a.Partitions = now.Partitions
	return a, nil
}

// answerSink tells a Kafka sink whether the records that it writes to a topic reach a sink of this cluster.
func (p *Partitions) answerSink(ctx context.Context, topic string) (a linkquery.Answer, _ error) {
	if err := p.b.guard.AllowSource(ctx, auth.Write, topic); err != nil {
		return a, err
	}
	reached := flows.Of(p.b.writer.Image()).Downstream(flow.Carries, flow.Pipeline.Named(topic), flow.Topic.Named(topic))
	a.Forwards = slices.ContainsFunc(reached, func(n flow.Node) bool { return n.Kind == flow.Sink })
	return a, nil
}

// Original describes a topic or view that the caller has just read. It has no partitions if that was deleted.
func (p *Partitions) Original(ctx context.Context, name string) linkquery.Original {
	o := linkquery.Original{AliasDigest: linkquery.UnknownAliases}
	t, _, err := p.b.writer.Source(name)
	if err != nil || p.b.guard.AllowSource(ctx, auth.Read, name) != nil {
		return o
	}
	o.Partitions, o.Fed = t.Meta.Partitions, p.b.derivations.Manager.Fed(t.Meta, t.Replicas)
	if image := p.b.writer.Image(); o.Fed {
		o.Merged = transform.Placement{Loader: p.b.writer.Loader, Image: image, Graph: flows.Of(image)}.Merged(ctx, t.Name)
	}
	if report, err := p.aliases.Of(ctx, p.b.writer.Loader, t.Meta); err == nil {
		o.AliasDigest = report.Digest
	}
	return o
}
