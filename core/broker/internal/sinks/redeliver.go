package sinks

import (
	"context"
	"encoding/json"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
)

// Redelivery sends single records to the destination of a sink.
type Redelivery struct {
	instance *connectors.Instance
	runner   *sink.Runner
	sight    connectors.Sight
}

// WithRedelivery opens a Redelivery for the duration of use. The caller of ctx must be authorized.
func (s *Service) WithRedelivery(ctx context.Context, in *connectors.Instance, use func(Redelivery) error) error {
	var spec api.SinkSpec
	if err := json.Unmarshal(in.Connector.Spec, &spec); err != nil {
		return err
	}
	if in.Connector.Paused {
		return invalid("%s is paused or halted; resume it before a replay", in.Connector)
	}
	if err := in.Check(ctx); err != nil {
		return err
	}
	return s.withDelivery(ctx, in, spec, func(d sink.Delivery) error {
		runner, ok := d.(*sink.Runner)
		if !ok {
			return invalid("%s commits rows with their positions, so it cannot take a dead letter; "+
				"replay to a new topic, and give that topic a sink to the same table", in.Connector)
		}
		return use(Redelivery{in, runner, s.Connectors.Rules.Sight(ctx, in.Connector)})
	})
}

// Send makes one attempt. The error is INVALID_RECORD if the record may be its cause.
func (r Redelivery) Send(ctx context.Context, record *sink.Record) error {
	if err := r.instance.Check(ctx); err != nil {
		return err
	}
	ofRecord, err := r.runner.Redeliver(ctx, record)
	if err == nil {
		return nil
	}
	code, text := errcode.RemoteFailed, err.Error() // the error of a request may be logged
	if ofRecord {
		code, text = errcode.InvalidRecord, sink.Explain(err)
	}
	return errcode.New(code, "%s", r.sight.Text(r.instance.Secrets.Scrub(text)))
}
