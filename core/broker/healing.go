package broker

import (
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/reassign"
)

// composeHealing connects the parts that keep up replication when disks and brokers fail.
func composeHealing(b *Broker) {
	health := &disk.Health{Space: b.space}
	b.healer = &cluster.Healer{
		Succession: b.succession, Disk: health, Outages: reassign.Outages{Delay: b.opts.ReplaceAfter}, Logger: b.logger,
		OnBroken: b.elector.Notify, Fenced: func() bool { return b.fresh.Lease.Check() != nil },
	}
	b.elector.Reachable = b.healer.Reaches
	b.rejoiner = &cluster.Rejoiner{Member: b.member, Catalog: b.catalog, Stable: b.stable}
	b.opener.FS, b.opener.Rejoin = health.Watch(), b.rejoiner.Rejoin
	b.cluster.Balancer.Conditions = b.healer.Conditions
	least := admin.MinReplication(b.opts.MinReplication)
	b.topics.MinReplication, b.cluster.MinReplication = least, least
}
