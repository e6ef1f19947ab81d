package broker

import (
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/cluster/reassign"
)

// composeHealing connects the parts that keep up replication when disks and brokers fail.
func (a *assembly) composeHealing() {
	health := &disk.Health{Space: a.space}
	a.healer = &cluster.Healer{
		Succession: a.succession, Disk: health, Outages: reassign.Outages{Delay: a.opts.ReplaceAfter}, Logger: a.logger,
		OnBroken: a.elector.Notify, OnLost: a.cluster.Balancer.Notify, Fenced: func() bool { return a.fresh.Lease.Check() != nil },
	}
	a.elector.Reachable = a.healer.Reaches
	a.rejoiner = &cluster.Rejoiner{Member: a.member, Catalog: a.catalog, Stable: a.stable}
	a.opener.FS, a.opener.Rejoin = health.Watch(), a.rejoiner.Rejoin
	a.cluster.Space, a.cluster.Balancer.Conditions = a.space, a.healer.Conditions
	least := admin.MinReplication(a.opts.MinReplication)
	a.topics.MinReplication, a.cluster.MinReplication = least, least
}
