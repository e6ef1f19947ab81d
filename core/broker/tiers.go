package broker

import "github.com/wasmill/wasmill/core/broker/internal/admin"

// TierReplica is the tiered storage of one of this broker's replicas.
type TierReplica = admin.TierReplica

// TierReplicas lists this broker's tiered replicas, including followers, for metrics. It is not authorized.
func (b *Broker) TierReplicas() []TierReplica { return b.topics.TierReplicas() }
