package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/cluster/placement"
)

// ReplicaSize is the disk space of one replica.
type ReplicaSize struct {
	Topic     string
	Partition int32
	Bytes     int64
}

// ReplicaSizes lists this broker's replicas by topic.
func (svc *Topics) ReplicaSizes() (replicas []ReplicaSize) {
	svc.EachPartition(func(topic string, state api.PartitionState) {
		replicas = append(replicas, ReplicaSize{topic, state.Partition, state.SizeBytes})
	})
	slices.SortStableFunc(replicas, func(x, y ReplicaSize) int { return cmp.Compare(x.Topic, y.Topic) })
	return replicas
}

// PartitionSizes returns the local size of each partition at its leader, including those of internal topics. If the leader
// does not respond, this broker's replica stands in.
func (svc *Topics) PartitionSizes(ctx context.Context) map[placement.PartitionID]int64 {
	elsewhere, sizes := svc.measureElsewhere(ctx), map[placement.PartitionID]int64{}
	for t := range svc.Catalog.States {
		for i := range t.Places {
			at := &t.Places[i]
			_, bytes := at.Size()
			if told, ok := elsewhere[partitionID{t.ID, int32(i)}]; ok && !at.Here() {
				bytes = told.Bytes
			}
			sizes[placement.PartitionID{Topic: t.ID, Number: int32(i)}] = bytes
		}
	}
	return sizes
}
