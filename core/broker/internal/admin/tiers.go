package admin

import (
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
)

// TierReplica is the tiered storage of one replica.
type TierReplica struct {
	Topic     string
	Partition int32
	Leads     bool
	api.PartitionTier
}

// TierReplicas lists this broker's tiered replicas.
func (svc *Topics) TierReplicas() (replicas []TierReplica) {
	for t := range svc.Catalog.States {
		for i := range t.Places {
			at := &t.Places[i]
			if tier := catalog.DescribeTier(at.Replica); tier.Enabled {
				replicas = append(replicas, TierReplica{t.Name, int32(i), at.Here(), tier})
			}
		}
	}
	return replicas
}

// addTier adds a partition's figures to the totals of its topic.
func addTier(t *api.Topic, tier api.PartitionTier) {
	t.RemoteBytes += tier.RemoteBytes
	t.UploadLagBytes += tier.UploadLagBytes
	if tier.Error != "" {
		t.TierFailing++
	}
}
