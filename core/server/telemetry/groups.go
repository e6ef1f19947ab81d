package telemetry

import (
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
)

// RegisterGroups names the function that lists the consumer groups that this broker coordinates, with their partitions: each
// group is shown by one broker. As RegisterPartitions', it is called until Shutdown has returned.
func (t *Telemetry) RegisterGroups(list func() []api.Group) { t.groupsNow.Store(&list) }

// collectGroups observes how far consumer groups are.
func (t *Telemetry) collectGroups(o metric.Observer) {
	list := t.groupsNow.Load()
	if list == nil {
		return
	}
	series := 0
	for _, g := range (*list)() {
		group := attribute.String("group", g.Name)
		o.ObserveInt64(t.instruments.groupMembers, int64(g.MemberCount), labels(group))
		for _, p := range g.Partitions {
			if series++; series > maxPartitions {
				return
			}
			place := labels(group, attribute.String("topic", p.Topic), attribute.String("partition", strconv.Itoa(int(p.Partition))))
			o.ObserveInt64(t.instruments.groupLag, p.Lag, place)
		}
	}
}
