package telemetry

import (
	"time"

	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/broker"
)

// RegisterCluster names the function that has this broker's view of the cluster. As RegisterPartitions', it is called until
// Shutdown has returned.
func (t *Telemetry) RegisterCluster(figures func() broker.ClusterFigures) { t.cluster.Store(&figures) }

func (i *instruments) makeCluster(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	count(&i.peerCalls, "wasmill.cluster.peer_calls", "{call}", "Calls that this broker has received from other brokers.")
	show(&i.unreachable, "wasmill.cluster.unreachable_brokers", "", "Brokers that this broker cannot reach.")
	show(&i.underReplicated, "wasmill.cluster.under_replicated_partitions", "", "Partitions led by this broker with fewer in-sync replicas than configured.")
	show(&i.leaderless, "wasmill.cluster.leaderless_groups", "", "Replicated partitions on this broker, including the metadata, without a known leader.")
	show(&i.failingReplicas, "wasmill.cluster.failing_replicas", "", "Replicas on this broker that are damaged, stopped or not open.")
	show(&i.underReplicatedTopics, "wasmill.cluster.under_replicated_topics", "",
		"Topics with an under-replicated partition that this broker leads.")
	show(&i.catchingUp, "wasmill.cluster.catching_up_replicas", "",
		"Replicas on this broker that have not caught up since it started or was fenced, or since they were reset.")
	show(&i.maintenance, "wasmill.cluster.maintenance", "", "1 while this broker is in maintenance mode.")
	show(&i.maintenanceRemaining, "wasmill.cluster.maintenance_remaining_leaderships", "",
		"Leaderships that this broker has yet to transfer for maintenance mode.")
	show(&i.ready, "wasmill.ready", "", "1 while the broker passes its readiness check.")
	show(&i.fenced, "wasmill.metadata.fenced", "", "1 while the broker has no metadata lease and refuses writes.")
	show(&i.metadataVersion, "wasmill.metadata.applied_version", "", "Version of this broker's metadata.")
	show(&i.metadataLag, "wasmill.metadata.lag", "s", "Time since the broker last confirmed that it had all metadata.")
	show(&i.diskFree, "wasmill.disk.free", "By", "Free space for the data directory.")
	show(&i.diskFull, "wasmill.disk.full", "", "1 while the disk is too full for writes.")
	show(&i.overdueErasures, "wasmill.log.overdue_erasures", "", "Topics whose deadline for erasure this broker has missed, once for each cause.")
}

func (t *Telemetry) collectCluster(o metric.Observer) {
	figures := t.cluster.Load()
	if figures == nil {
		return
	}
	f, i := (*figures)(), &t.instruments
	o.ObserveInt64(i.unreachable, f.Unreachable)
	o.ObserveInt64(i.underReplicated, f.UnderReplicated)
	o.ObserveInt64(i.peerCalls, f.PeerCalls)
	o.ObserveInt64(i.leaderless, f.Leaderless)
	o.ObserveInt64(i.failingReplicas, f.Failing)
	o.ObserveInt64(i.underReplicatedTopics, f.UnderReplicatedTopics)
	o.ObserveInt64(i.catchingUp, f.CatchingUp)
	o.ObserveInt64(i.overdueErasures, f.OverdueErasures)
	o.ObserveInt64(i.metadataVersion, int64(f.MetadataVersion))
	o.ObserveInt64(i.metadataLag, int64(f.MetadataLag/time.Second))
	if f.DiskFreeBytes >= 0 {
		o.ObserveInt64(i.diskFree, f.DiskFreeBytes)
	}
	flag := map[bool]int64{true: 1}
	o.ObserveInt64(i.ready, flag[f.Ready])
	o.ObserveInt64(i.maintenance, flag[f.Maintenance])
	o.ObserveInt64(i.maintenanceRemaining, f.MaintenanceRemaining)
	o.ObserveInt64(i.fenced, flag[f.Fenced])
	o.ObserveInt64(i.diskFull, flag[f.DiskFull])
}
