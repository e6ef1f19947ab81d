package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/internal/security/auth"
)

// Discards acknowledges discarded records. The account then reports no problem until another record is discarded.
type Discards struct{ Broker *Broker }

// AcknowledgePipeline acknowledges the records that a topic's write pipeline has discarded.
func (d Discards) AcknowledgePipeline(ctx context.Context, topic string) error {
	b := d.Broker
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
func (d Discards) AcknowledgeView(ctx context.Context, name string) error {
	b := d.Broker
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
func (d Discards) SkipInView(ctx context.Context, name string, skip api.ViewSkip) error {
	if err := d.Broker.guard.Allow(ctx, auth.Alter, auth.View.Named(name)); err != nil {
		return err
	}
	return d.Broker.transforms.SkipInView(ctx, name, skip)
}
