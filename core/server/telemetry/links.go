package telemetry

import (
	"maps"
	"slices"
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/api"
)

// maxLinkedTopics bounds the topics of one link that have series of their own. The others are summed under "".
const maxLinkedTopics = 1000

type linkInstruments struct {
	list                   atomic.Pointer[func() map[string][]api.LinkedTopic]
	listStranded           atomic.Pointer[func() map[string][]api.StrandedRecords]
	lag, stopped, stranded gauge
	skipped                counter
}

// RegisterLinks sets the function that returns, by link, the partitions that this broker leads. It is called whenever
// metrics are read, until Shutdown has returned.
func (t *Telemetry) RegisterLinks(list func() map[string][]api.LinkedTopic) {
	t.instruments.links.list.Store(&list)
}

// RegisterStranded is RegisterLinks for the stranded records that this broker has counted, sorted by topic.
func (t *Telemetry) RegisterStranded(list func() map[string][]api.StrandedRecords) {
	t.instruments.links.listStranded.Store(&list)
}

func (i *linkInstruments) make(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	show(&i.lag, "wasmill.link.lag", "", "Offsets at the source that a link has not copied, in the partitions that this broker leads.")
	show(&i.stopped, "wasmill.link.stopped", "", "1 if a linked topic is no longer copied, because its source was re-created or truncated.")
	show(&i.stranded, "wasmill.link.stranded_records", "", "Records at the source of a promoted topic that were neither copied nor saved.")
	count(&i.skipped, "wasmill.link.skipped", "{offset}", "Offsets that the source deleted before a link copied them.")
}

func (i *linkInstruments) collectStranded(o metric.Observer) {
	list := i.listStranded.Load()
	if list == nil {
		return
	}
	links := (*list)()
	for _, name := range slices.Sorted(maps.Keys(links))[:min(len(links), maxTransforms)] {
		sums := map[string]int64{}
		for _, r := range links[name] {
			if sums[r.Topic] == 0 && len(sums) >= maxLinkedTopics {
				r.Topic = ""
			}
			sums[r.Topic] += r.Records
		}
		for topic, sum := range sums {
			o.ObserveInt64(i.stranded, sum, labels(attribute.String("link", name), attribute.String("topic", topic)))
		}
	}
}

func (i *linkInstruments) collect(o metric.Observer) {
	i.collectStranded(o)
	list := i.list.Load()
	if list == nil {
		return
	}
	links := (*list)()
	for _, name := range slices.Sorted(maps.Keys(links))[:min(len(links), maxTransforms)] {
		var lag, skipped, stopped int64
		for n, topic := range links[name] {
			lag += topic.Lag
			for _, p := range topic.Partitions {
				skipped += p.SkippedOffsets
			}
			if topic.Stopped != "" {
				stopped = 1
			}
			if n >= maxLinkedTopics {
				if topic.Name = ""; n+1 < len(links[name]) {
					continue
				}
			}
			of := labels(attribute.String("link", name), attribute.String("topic", topic.Name))
			o.ObserveInt64(i.lag, lag, of)
			o.ObserveInt64(i.skipped, skipped, of)
			o.ObserveInt64(i.stopped, stopped, of)
			lag, skipped, stopped = 0, 0, 0
		}
	}
}
