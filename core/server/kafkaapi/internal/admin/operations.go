package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// requirement is the permission that one of Kafka's operations needs.
type requirement struct {
	resource  auth.Type
	operation auth.Operation
}

var (
	topicRequirements = map[kmsg.ACLOperation]requirement{
		kmsg.ACLOperationRead:            {auth.Topic, auth.Read},
		kmsg.ACLOperationWrite:           {auth.Topic, auth.Write},
		kmsg.ACLOperationCreate:          {auth.Topic, auth.Create},
		kmsg.ACLOperationDelete:          {auth.Topic, auth.Delete},
		kmsg.ACLOperationAlter:           {auth.Topic, auth.Alter},
		kmsg.ACLOperationDescribe:        {auth.Topic, auth.Describe},
		kmsg.ACLOperationDescribeConfigs: {auth.Topic, auth.Describe},
		kmsg.ACLOperationAlterConfigs:    {auth.Topic, auth.AlterConfigs},
	}
	viewRequirements = map[kmsg.ACLOperation]requirement{
		kmsg.ACLOperationRead:            {auth.View, auth.Read},
		kmsg.ACLOperationDescribe:        {auth.View, auth.Describe},
		kmsg.ACLOperationDescribeConfigs: {auth.View, auth.Describe},
	}
	clusterRequirements = map[kmsg.ACLOperation]requirement{
		kmsg.ACLOperationAlter:           {auth.Cluster, auth.Alter},
		kmsg.ACLOperationDescribe:        {auth.Cluster, auth.Describe},
		kmsg.ACLOperationDescribeConfigs: {auth.Cluster, auth.Describe},
		kmsg.ACLOperationClusterAction:   {auth.Cluster, auth.ClusterAction},
	}
)

func (d describer) topicOperations(ctx context.Context, t broker.TopicLayout) int32 {
	if t.View {
		return d.operations(ctx, viewRequirements, t.Name)
	}
	return d.operations(ctx, topicRequirements, t.Name)
}

func (d describer) clusterOperations(ctx context.Context) int32 {
	return d.operations(ctx, clusterRequirements, "")
}

// operations returns the bit set of the operations that the caller may perform on a resource.
func (d describer) operations(ctx context.Context, needs map[kmsg.ACLOperation]requirement, name string) (bits int32) {
	security := d.Broker.Security()
	for op, need := range needs {
		if security.Mode() == broker.AuthOn {
			query := api.AccessQuery{ResourceType: string(need.resource), Name: name, Operation: string(need.operation)}
			if decision, err := security.Check(ctx, query); err != nil || !decision.Allowed {
				continue
			}
		}
		bits |= 1 << op
	}
	return bits
}
