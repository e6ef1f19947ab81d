package telemetry

import (
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
)

// RegisterQueues is RegisterGroups for the work queues that this broker coordinates.
func (t *Telemetry) RegisterQueues(list func() []api.Queue) { t.queuesNow.Store(&list) }

func (i *instruments) makeQueues(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	show(&i.queueBacklog, "wasmill.queue.backlog", "", "Records of a work queue that are not finished, by state.")
	count(&i.queueDeletedJobs, "wasmill.queue.deleted.jobs", "{job}", "Unfinished jobs that retention or a purge deleted.")
	count(&i.queueDiscardedJobs, "wasmill.queue.discarded.jobs", "{job}", "Dead jobs that were discarded without a dead letter.")
}

// collectQueues observes the backlog and the lost jobs of work queues.
func (t *Telemetry) collectQueues(o metric.Observer) {
	list := t.queuesNow.Load()
	if list == nil {
		return
	}
	for _, q := range (*list)() {
		b := q.Backlog
		for state, n := range map[string]int64{"available": b.Available, "leased": b.Leased, "delayed": b.Delayed, "dead": b.Dead} {
			o.ObserveInt64(t.instruments.queueBacklog, n, labels(attribute.String("queue", q.Name), attribute.String("state", state)))
		}
		name := labels(attribute.String("queue", q.Name))
		o.ObserveInt64(t.instruments.queueDeletedJobs, q.DeletedJobs, name)
		o.ObserveInt64(t.instruments.queueDiscardedJobs, q.DiscardedJobs, name)
	}
}
