package telemetry

import (
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/broker"
)

// RegisterCluster names the function that has this broker's view of the cluster. As RegisterPartitions', it is called until
// Shutdown has returned.
func (t *Telemetry) RegisterCluster(figures func() broker.ClusterFigures) { t.cluster.Store(&figures) }

func (i *instruments) makeCluster(show func(into *gauge, name, unit, help string)) {
	show(&i.unreachable, "wasmill.cluster.unreachable_brokers", "", "Brokers that this broker cannot reach.")
	show(&i.underReplicated, "wasmill.cluster.under_replicated_partitions", "", "Partitions led by this broker with fewer in-sync replicas than configured.")
	show(&i.leaderless, "wasmill.cluster.leaderless_groups", "", "Replicated partitions on this broker, including the metadata, without a known leader.")
	show(&i.failingReplicas, "wasmill.cluster.failing_replicas", "", "Replicas on this broker that are damaged, stopped or not open.")
}

func (t *Telemetry) collectCluster(o metric.Observer) {
	figures := t.cluster.Load()
	if figures == nil {
		return
	}
	f, i := (*figures)(), &t.instruments
	o.ObserveInt64(i.unreachable, f.Unreachable)
	o.ObserveInt64(i.underReplicated, f.UnderReplicated)
	o.ObserveInt64(i.leaderless, f.Leaderless)
	o.ObserveInt64(i.failingReplicas, f.Failing)
}
