package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/sources"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/record"
)

func (a *assembly) composeSources() {
	a.sourceCounts = &sources.Counts{Image: a.guard.Image}
	connectors.Register(a.connectors, api.KindSource, sources.Kind{
		Counts: a.sourceCounts, MaxBodyBytes: a.opts.Admission.MaxWebhookBytes,
	})
}

// ReceiveWebhook verifies a webhook and stores it with the permissions and quotas of the source's creator. The request's
// signature is its only credential: the caller of ctx is ignored.
func (b *Broker) ReceiveWebhook(ctx context.Context, source string, r webhook.Request) (webhook.Outcome, error) {
	receiver := sources.Receiver{Connectors: b.connectors, Counts: b.sourceCounts, Write: b.writeWebhook}
	return receiver.Receive(ctx, source, r)
}

func (b *Broker) writeWebhook(ctx context.Context, topic, key string, rec record.Record) (*ProduceResult, error) {
	recs := []InputRecord{{Record: rec, Partition: AnyPartition}}
	if err := b.quotas.Admit(ctx, access.Produce); err != nil {
		return nil, err
	}
	ctx, tab, err := b.admitWrite(ctx, access.Write{Topic: topic, Records: recs})
	if err != nil {
		return nil, err
	}
	defer tab.ChargeFuel()
	return watchWrite(b.delays, topic, AnyPartition, func() (*ProduceResult, error) {
		if key == "" {
			return b.writer.ProduceRecords(ctx, topic, recs)
		}
		return b.writer.ProduceWebhook(ctx, topic, key, rec)
	})
}

// SourceCounts returns this broker's counts of each source by name. It is for metrics, and is not authorized.
func (b *Broker) SourceCounts() map[string]api.SourceStatus { return b.sourceCounts.ByName() }
