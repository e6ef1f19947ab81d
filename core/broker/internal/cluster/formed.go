package cluster

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// formationWait bounds the wait for the remaining brokers of a new cluster.
const formationWait = 5 * time.Second

// AwaitFormed waits until a new cluster has its expected size, so that its first topics get enough replicas. A cluster
// that has had a topic is not new.
func (ms *Membership) AwaitFormed(ctx context.Context) error {
	const firstTopic = 1
	ctx, cancel := context.WithTimeout(ctx, formationWait)
	defer cancel()
	for image := ms.Meta.Image(); ; {
		present := max(len(image.Brokers()), 1)
		if present >= ms.Options.ClusterSize || image.Knew(firstTopic) {
			return nil
		}
		var err error
		if image, _, err = ms.Meta.WaitChange(ctx, image); err != nil {
			return errcode.New(errcode.NotLeaderOrFollower,
				"the cluster is still forming: %d of %d brokers have joined; start the others, or lower --cluster-size",
				present, ms.Options.ClusterSize)
		}
	}
}
