package sources

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// Receiver stores webhooks. Senders are not principals, so its errors omit what they may not know: a sender without
// the secret learns only that the source exists, and one with it also learns why its own record was rejected. It logs
// nothing about a request that is not verified.
type Receiver struct {
	Connectors *connectors.Service
	Counts     *Counts
	// Write authorizes the caller of ctx, applies its quotas and writes a record: once per key, unless that is empty.
	Write func(ctx context.Context, topic, key string, rec record.Record) (*produce.ProduceResult, error)
}

// writePart names the error of a source's last write.
const writePart = "write"

// errRedefined means that a source has changed before the write of its record could begin.
var errRedefined = errors.New("the source has changed")

// Receive verifies a request to the source with a name, and stores it. A request that has waited for a deployment passes
// the new version of the source, because it passes the new version of everything else.
func (r *Receiver) Receive(ctx context.Context, name string, req webhook.Request) (webhook.Outcome, error) {
	var body []byte
	unread := req.ReadBody
	req.ReadBody = func(limit int) (_ []byte, err error) { // the body can be read only once
		if unread != nil {
			body, err = unread(limit)
			unread = nil
		}
		return body, err
	}
	for {
		if result, err := r.receive(ctx, name, req); !errors.Is(err, errRedefined) {
			return result, err
		}
	}
}

func (r *Receiver) receive(ctx context.Context, name string, req webhook.Request) (webhook.Outcome, error) {
	in, err := r.open(ctx, name)
	if err != nil {
		return webhook.Outcome{}, err
	}
	topic, delivery, err := accept(in, req)
	if err != nil {
		r.Counts.update(in.Connector.ID, func(c *count) { c.Unverified++; c.noteRefusal(err) })
		return webhook.Outcome{}, err
	}
	outcome := webhook.Outcome{Reply: delivery.Reply}
	if !delivery.Handshake {
		outcome.Result, err = r.store(ctx, in, topic, delivery)
	}
	return outcome, err
}

func (r *Receiver) store(ctx context.Context, in *connectors.Instance, topic string, delivery webhook.Delivery) (api.WebhookResult, error) {
	id := in.Connector.ID
	if err := in.Check(ctx); err != nil { // the source's state shows the reason
		r.Counts.update(id, func(c *count) { c.Failed++ })
		if in.Connector.Paused {
			return "", errcode.New(errcode.ConnectorStopped, "the source is paused; send the webhook again after it is resumed")
		}
		return "", unavailable(err)
	}
	unchanged := produce.WithCondition(in.AsCreator(ctx), func() error {
		now := metadata.Connectors{Image: r.Connectors.Meta.Image()}.ByID(id)
		if now == nil || now.Version != in.Connector.Version || now.Paused {
			return errRedefined
		}
		return nil
	})
	result, err := resultOf(r.Write(unchanged, topic, deduplicationKey(id, delivery.ID), delivery.Record))
	switch {
	case errors.Is(err, errRedefined):
		return "", err
	case err == nil:
		r.Counts.update(id, func(c *count) { c.noteSuccess(result) })
		in.SetError(writePart, nil)
		return result, nil
	case isRejection(err):
		r.Counts.update(id, func(c *count) { c.Rejected++; c.noteRefusal(err) })
		return "", err
	}
	r.Counts.update(id, func(c *count) { c.Failed++; c.failedAt = time.Now() })
	if ctx.Err() == nil { // a sender that leaves says nothing about the source
		in.SetError(writePart, err)
	}
	return "", unavailable(err)
}

// open finds a source in this broker's metadata, which has every acknowledged change while the lease is held. A miss in
// Service.Open would let anyone cause requests to the metadata leader.
func (r *Receiver) open(ctx context.Context, name string) (*connectors.Instance, error) {
	s := r.Connectors
	if err := s.Fresh.Lease.Await(ctx); err != nil {
		return nil, unavailable(err)
	}
	if (metadata.Connectors{Image: s.Meta.Image()}).Get(string(api.KindSource), name) == nil {
		return nil, errcode.New(errcode.NotFound, "no webhook source has this URL; check the source's name")
	}
	in, err := s.Open(ctx, api.KindSource, name)
	if err != nil {
		return nil, unavailable(err)
	}
	return in, nil
}

func accept(in *connectors.Instance, req webhook.Request) (topic string, _ webhook.Delivery, _ error) {
	var spec api.SourceSpec
	if err := json.Unmarshal(in.Connector.Spec, &spec); err != nil {
		return "", webhook.Delivery{}, unavailable(err)
	}
	endpoint, err := webhook.NewEndpoint(spec, in.Secrets)
	if err != nil { // Kind.Run reports it
		return "", webhook.Delivery{}, unavailable(err)
	}
	delivery, err := endpoint.Accept(req)
	return spec.Topic, delivery, err
}

// deduplicationKey scopes a sender's id to one source. No client's idempotency key begins with a NUL byte.
func deduplicationKey(source uint64, id []byte) string {
	if len(id) == 0 {
		return ""
	}
	return fmt.Sprintf("\x00source %d %x", source, sha256.Sum256(id))
}

// resultOf interprets the outcome of a write of one record.
func resultOf(written *produce.ProduceResult, err error) (api.WebhookResult, error) {
	if err != nil {
		return "", err
	}
	stored := len(written.Routed)
	for _, p := range written.Partitions {
		if p.Error != nil {
			return "", p.Error
		}
		if p.Duplicate {
			return api.WebhookDuplicate, nil
		}
		stored += p.Count
	}
	switch {
	case len(written.Rejected) > 0:
		return "", produce.WebhookRejected(written.Rejected[0])
	case stored == 0:
		return api.WebhookFiltered, nil
	}
	return api.WebhookStored, nil
}

// isRejection reports whether the record is at fault. The operator can overcome any other error, so the sender must
// keep the webhook.
func isRejection(err error) bool {
	code := errcode.From(err).Code
	return code == errcode.InvalidRecord || code == errcode.MessageTooLarge || code == errcode.RecordListTooLarge
}

// unavailable returns a retriable error that reveals nothing of its cause but the time to wait.
func unavailable(cause error) error {
	e := errcode.New(errcode.ConnectorStopped, "the source cannot store webhooks now; send the webhook again later")
	if errcode.Is(cause, errcode.ThrottlingQuotaExceeded) {
		e = errcode.New(errcode.ThrottlingQuotaExceeded, "the source has exceeded its quota; send the webhook again later")
	}
	if wait, ok := errcode.From(cause).Fields["retry_after_ms"]; ok {
		return e.With("retry_after_ms", wait)
	}
	return e
}
