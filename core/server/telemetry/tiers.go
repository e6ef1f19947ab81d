package telemetry

import (
	"strconv"
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/broker"
)

// RegisterTiers sets the functions that return this broker's tiered replicas and, if it has a tier store, its totals. They are
// called whenever metrics are read, until Shutdown has returned.
func (t *Telemetry) RegisterTiers(replicas func() []broker.TierReplica, totals func() (broker.TierFigures, bool)) {
	t.instruments.tiers.source.Store(&tierSource{replicas, totals})
}

type tierSource struct {
	replicas func() []broker.TierReplica
	totals   func() (broker.TierFigures, bool)
}

type tierInstruments struct {
	source                                atomic.Pointer[tierSource]
	remote, lag, failing, cache           gauge
	uploaded, downloaded, deleted, errors counter
}

func (i *tierInstruments) make(count func(into *counter, name, unit, help string), show func(into *gauge, name, unit, help string)) {
	show(&i.remote, "wasmill.tier.remote", "By", "Size in the tier store of a partition that this broker leads.")
	show(&i.lag, "wasmill.tier.upload_lag", "By", "Sealed segments that are not uploaded yet, in a partition that this broker leads.")
	show(&i.failing, "wasmill.tier.failing", "", "1 while this broker's replica of a partition has an error of the tier store.")
	show(&i.cache, "wasmill.tier.cache", "By", "Memory that caches records from the tier store.")
	count(&i.uploaded, "wasmill.tier.uploaded", "By", "Bytes written to the tier store.")
	count(&i.downloaded, "wasmill.tier.downloaded", "By", "Bytes read from the tier store.")
	count(&i.deleted, "wasmill.tier.deleted.objects", "{object}", "Objects deleted from the tier store.")
	count(&i.errors, "wasmill.tier.errors", "{error}", "Failed operations on the tier store.")
}

func (i *tierInstruments) collect(o metric.Observer) {
	source := i.source.Load()
	if source == nil {
		return
	}
	shown := 0
	for _, r := range source.replicas() {
		if shown++; shown > maxPartitions && r.Error == "" { // errors are always shown, because an alert depends on them
			continue
		}
		at := labels(attribute.String("topic", r.Topic), attribute.String("partition", strconv.Itoa(int(r.Partition))))
		failing := int64(0)
		if r.Error != "" {
			failing = 1
		}
		o.ObserveInt64(i.failing, failing, at)
		if r.Leads {
			o.ObserveInt64(i.remote, r.RemoteBytes, at)
			o.ObserveInt64(i.lag, r.UploadLagBytes, at)
		}
	}
	f, ok := source.totals()
	if !ok {
		return
	}
	o.ObserveInt64(i.cache, f.CacheBytes)
	o.ObserveInt64(i.uploaded, f.UploadedBytes)
	o.ObserveInt64(i.downloaded, f.DownloadedBytes)
	o.ObserveInt64(i.deleted, f.DeletedObjects)
	for operation, n := range map[string]int64{"write": f.WriteErrors, "read": f.ReadErrors, "delete": f.DeleteErrors} {
		o.ObserveInt64(i.errors, n, labels(attribute.String("operation", operation)))
	}
}
