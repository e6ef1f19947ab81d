package broker

import (
	"context"
	"strings"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/deadletter"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/sinks"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
)

// DeadLetters lists and replays one partition of a dead-letter topic.
type DeadLetters struct {
	guard     *access.Guard
	sinks     *sinks.Service
	partition deadletter.Partition
}

// DeadLettersOf returns the dead letters of a partition for one request. reserve accounts for the request's memory.
func DeadLettersOf(b *Broker, topic string, partition int32, reserve func(bytes int) error) DeadLetters {
	return DeadLetters{guard: b.guard, sinks: b.sinks, partition: deadletter.Partition{
		Broker: b, Caller: replayer{b}, Writer: b.writer, Flow: b.flowWithQueues, Reserve: reserve,
		Topic: topic, Number: partition,
	}}
}

// List returns up to limit records from an offset, with their causes. It needs read on the topic.
func (d DeadLetters) List(ctx context.Context, offset int64, limit int) (*api.DeadLetterPage, error) {
	if err := d.guard.AllowSource(ctx, auth.Read, d.partition.Topic); err != nil {
		return nil, err
	}
	return d.partition.List(ctx, offset, limit)
}

// Replay resumes dead letters at the stages that failed. It needs read on the dead-letter topic and write on the
// destination. A dead letter skips stages, or enters a derivation, only if the caller may change those stages.
func (d DeadLetters) Replay(ctx context.Context, r api.Replay) (*api.ReplayResult, error) {
	if err := d.guard.AllowSource(ctx, auth.Read, d.partition.Topic); err != nil {
		return nil, err
	}
	if name, ok := strings.CutPrefix(r.Destination, deadletter.SinkPrefix); ok {
		return d.redeliver(ctx, name, r)
	}
	if err := d.guard.Allow(ctx, auth.Write, auth.Topic.Named(r.Destination)); err != nil {
		return nil, err
	}
	return d.partition.Replay(ctx, r)
}

// redeliver needs the permissions to store the sink, because a forged dead letter would be sent with its credentials.
func (d DeadLetters) redeliver(ctx context.Context, name string, r api.Replay) (result *api.ReplayResult, _ error) {
	if err := d.guard.Allow(ctx, auth.Alter, auth.Type(api.KindSink).Named(name)); err != nil {
		return nil, err
	}
	in, err := d.sinks.Connectors.Open(ctx, api.KindSink, name)
	if err == nil {
		err = d.sinks.Connectors.Rules.Put(ctx, in.Connector)
	}
	if err != nil {
		return nil, err
	}
	err = d.sinks.WithRedelivery(ctx, in, func(to sinks.Redelivery) (err error) {
		result, err = d.partition.Redeliver(ctx, r, deadletter.Sink{Connector: in.Connector, Send: to.Send})
		return err
	})
	return result, err
}

// replayer implements deadletter.Caller.
type replayer struct{ broker *Broker }

// MayChangePipeline guards the skipping of stages in a replay. A signed header in its place would need a cluster key.
func (r replayer) MayChangePipeline(ctx context.Context, topic string) error {
	return access.Transforms{Guard: r.broker.guard}.ChangePipeline(ctx, topic)
}

func (r replayer) MayChangeDerivation(ctx context.Context, d *metadata.Derivation) error {
	if err := r.broker.guard.Allow(ctx, auth.Alter, auth.Derivation.Named(d.Name)); err != nil {
		return err
	}
	return r.broker.guard.Allow(ctx, auth.Write, auth.Topic.Named(d.Output))
}

func (r replayer) Write(ctx context.Context, l produce.Letter) (api.ReplayedLetter, error) {
	ctx, tab, err := r.broker.admitWrite(ctx, access.Write{Topic: l.Topic, Records: []InputRecord{{Record: l.Record}}})
	if err != nil {
		return api.ReplayedLetter{}, err
	}
	defer tab.ChargeFuel()
	return r.broker.writer.Replay(ctx, l)
}
