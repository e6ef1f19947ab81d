package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/guard/auth"
)

// AcknowledgePipeline acknowledges the records that a topic's write pipeline has discarded.
func (b *Broker) AcknowledgePipeline(ctx context.Context, topic string) error {
	if err := b.guard.Allow(ctx, auth.Alter, auth.Pipeline.Named(topic)); err != nil {
		return err
	}
	p, err := b.transforms.Pipeline(ctx, topic)
	if err != nil {
		return err
	}
	request.LogCall(ctx, b.logger, "discarded records acknowledged", "topic", topic, "records", p.Account.Discarded.Records)
	return b.transforms.Accounts.Acknowledge(ctx, admin.Discarder{Topic: topic})
}

// AcknowledgeView acknowledges the records that a view has discarded.
func (b *Broker) AcknowledgeView(ctx context.Context, name string) error {
	if err := b.guard.Allow(ctx, auth.Alter, auth.View.Named(name)); err != nil {
		return err
	}
	v, err := b.transforms.View(ctx, name)
	if err != nil {
		return err
	}
	request.LogCall(ctx, b.logger, "discarded records acknowledged", "view", name, "records", v.Account.Discarded.Records)
	return b.transforms.Accounts.Acknowledge(ctx, admin.Discarder{View: name})
}

// SkipInView makes a view omit a record at which it would stop its readers.
func (b *Broker) SkipInView(ctx context.Context, name string, skip api.ViewSkip) error {
	if err := b.guard.Allow(ctx, auth.Alter, auth.View.Named(name)); err != nil {
		return err
	}
	return b.transforms.SkipInView(ctx, name, skip)
}
