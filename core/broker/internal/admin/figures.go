package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/stream/account"
)

// A write pipeline runs where the partitions of its topic are led. Each broker counts what its stages did there, and what came
// of comparing its candidate; who asks gets the sums.

// Pipeline implements broker.Broker.Pipeline.
func (svc *Transforms) Pipeline(ctx context.Context, topicName string) (*api.Pipeline, error) {
	if err := svc.checkUserTopic(ctx, topicName); err != nil {
		return nil, err
	}
	if svc.Meta.Image().Pipeline(topicName) == nil { // it may have been set while this broker was stopped
		if err := svc.Fresh.AwaitCurrent(ctx); err != nil {
			return nil, err
		}
	}
	p, err := svc.pipelineHere(topicName)
	if err != nil || svc.Peers == nil {
		return p, err
	}
	for _, other := range remote.AskAll[api.Pipeline](ctx, svc.Peers, svc.Fresh.Others(), remote.ServicePipeline, []byte(topicName)) {
		if other == nil {
			p.Account.Partial = true // it counts when it answers again
		} else if other.Version == p.Version {
			addPipeline(p, other)
		}
	}
	return p, nil
}

// pipelineHere describes a topic's write pipeline, and what it did at this broker.
func (svc *Transforms) pipelineHere(topicName string) (*api.Pipeline, error) {
	t, err := svc.Catalog.UserTopic(topicName)
	if err != nil {
		return nil, err
	}
	m := svc.Meta.Image().Pipeline(topicName)
	if m == nil {
		return nil, remedy.SetPipeline.New(errcode.NotFound, "topic %q has no write pipeline", topicName)
	}
	p, now := shape.Pipeline(m), t.Write.Current()
	p.Error, p.Failures, p.Stats = loaded(now)
	p.Bypassed, p.Account = now.Bypassed(), account.Sum([]account.Part{partOf(now)})
	if r := now.Rollout(); r != nil && p.Candidate != nil {
		shape.ShowCandidate(p.Candidate, r.Status())
	}
	return p, nil
}

// AnswerPipeline is pipelineHere for another broker.
func (svc *Transforms) AnswerPipeline(_ context.Context, _ raft.ServerID, topicName []byte) ([]byte, error) {
	p, err := svc.pipelineHere(string(topicName))
	if err != nil {
		return nil, err
	}
	return json.Marshal(p)
}

// addPipeline adds what another broker's pipeline did.
func addPipeline(p, other *api.Pipeline) {
	p.Error = cmp.Or(p.Error, other.Error)
	p.Bypassed += other.Bypassed
	p.Account = account.Sum([]account.Part{account.PartOf(p.Account), account.PartOf(other.Account)})
	sum := shape.StageReport{Failures: p.Failures, Stats: p.Stats}
	sum.Add(shape.StageReport{Failures: other.Failures, Stats: other.Stats})
	p.Failures, p.Stats = sum.Failures, sum.Stats
	if p.Candidate == nil || other.Candidate == nil {
		return
	}
	c, more := p.Candidate, other.Candidate
	sum = shape.StageReport{Failures: c.Failures, Stats: c.Stats}
	sum.Add(shape.StageReport{Failures: more.Failures, Stats: more.Stats})
	c.Failures, c.Stats = sum.Failures, sum.Stats
	switch {
	case c.Comparison == nil:
		c.Comparison = more.Comparison
	case more.Comparison != nil:
		addComparison(c.Comparison, more.Comparison)
	}
}

func addComparison(sum, more *api.Comparison) {
	sum.Compared += more.Compared
	sum.Differing += more.Differing
	sum.Skipped += more.Skipped
	sum.Problem = cmp.Or(sum.Problem, more.Problem)
	sum.Samples = append(sum.Samples, more.Samples...)
	slices.SortStableFunc(sum.Samples, func(a, b api.Difference) int { return a.Timestamp.Compare(b.Timestamp) })
}
