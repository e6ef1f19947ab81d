package broker

import "github.com/wasmill/wasmill/core/broker/internal/admin"

// TierReplica is the tiered storage of one of this broker's replicas.
type TierReplica = admin.TierReplica

// Tiers feeds the metrics of tiered storage. It is not authorized, so a listener must not expose it.
type Tiers struct{ Broker *Broker }

// Replicas lists this broker's tiered replicas, including followers.
func (t Tiers) Replicas() []TierReplica { return t.Broker.topics.TierReplicas() }
