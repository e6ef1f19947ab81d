package client

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// TryPipeline tries a candidate out beside a topic's write pipeline, in place of the one that is tried already. Without stages
// that one gets another share of the records. The pipeline stays as it is, also if somebody changes it meanwhile: then the
// error is VERSION_CONFLICT.
func (c *Client) TryPipeline(ctx context.Context, topic string, candidate CandidateSpec) (*Pipeline, error) {
	condition := IfAbsent()
	now, err := c.Pipeline(ctx, topic)
	switch {
	case err == nil:
		condition = IfVersion(now.Version)
	case IsCode(err, errcode.NotFound): // there may be none yet
		now = new(Pipeline)
	default:
		return nil, err
	}
	if len(candidate.Stages) == 0 && now.Candidate != nil {
		candidate.Stages = now.Candidate.Stages
	}
	return c.putPipeline(ctx, topic, api.PipelineSpec{Stages: now.Stages, Candidate: &candidate}, condition)
}

// PromotePipeline puts the candidate of a topic's write pipeline in force.
func (c *Client) PromotePipeline(ctx context.Context, topic string, conditions ...Condition) (*Pipeline, error) {
	out := new(Pipeline)
	r := post("promote the candidate of the pipeline of "+topic, "/v1/topics/"+seg(topic)+"/pipeline/promote").under(conditions)
	if err := c.doJSON(ctx, r, nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// RollbackPipeline takes the candidate of a topic's write pipeline away. Without one, or with a version, it puts other stages
// in force again, as a new version: those that were replaced last, or those of that version. The answer is nil when the topic
// has no pipeline any more.
func (c *Client) RollbackPipeline(ctx context.Context, topic string, version int, conditions ...Condition) (*Pipeline, error) {
	var out *Pipeline
	r := post("roll back pipeline of "+topic, "/v1/topics/"+seg(topic)+"/pipeline/rollback")
	r.query = versionQuery(version)
	if err := c.doJSON(ctx, r.under(conditions), nil, &out); err != nil {
		return nil, err
	}
	return out, nil
}
