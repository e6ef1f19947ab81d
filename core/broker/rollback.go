package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// RollbackTarget describes what Broker.RollbackPipeline would activate for a version, and changes nothing.
func (a TopicAdmin) RollbackTarget(ctx context.Context, topicName string, version int) (*api.RollbackTarget, error) {
	if err := a.b.guard.Allow(ctx, auth.DescribeConfigs, auth.Pipeline.Named(topicName)); err != nil {
		return nil, err
	}
	return a.b.transforms.RollbackTarget(ctx, topicName, version)
}
