// Package sources is the connector kind that receives webhooks. A source has no background work: any broker verifies
// a request and stores it through the produce path.
package sources

import (
	"cmp"
	"context"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// Kind implements connectors.Kind. A broker's report has the form of the status.
type Kind struct {
	Counts *Counts
	// MaxBodyBytes is the largest webhook that this broker can receive.
	MaxBodyBytes int
}

// Prepare implements connectors.Kind. Every setting can be changed.
func (Kind) Prepare(spec api.SourceSpec, _ *api.SourceSpec) (api.SourceSpec, error) {
	return webhook.Prepare(spec)
}

// Verify refuses secrets that the scheme cannot use, and a body limit that this broker cannot meet.
func (k Kind) Verify(_ context.Context, in *connectors.Instance, spec api.SourceSpec) error {
	_, err := webhook.NewEndpoint(spec, in.Secrets)
	return cmp.Or(err, k.checkBodyLimit(spec))
}

func (k Kind) checkBodyLimit(spec api.SourceSpec) error {
	if spec.MaxBodyBytes <= k.MaxBodyBytes {
		return nil
	}
	return errcode.New(errcode.InvalidRequest, "max_body_bytes is %d, but this broker can receive webhooks of at most %d bytes; "+
		"lower it, or raise the broker's --memory-limit, or its --max-in-flight-bytes and --max-body-bytes", spec.MaxBodyBytes, k.MaxBodyBytes)
}

// limitPart names the error of a source whose body limit exceeds the broker's. Smaller webhooks are still stored.
const limitPart = "body limit"

// failureLifetime is how long a failed write keeps a source failing if no other webhook reaches the broker.
const failureLifetime = 5 * time.Minute

// Run reports a secret that was rotated to an unusable value and a body limit that cannot be met, and clears old failures.
func (k Kind) Run(ctx context.Context, in *connectors.Instance, spec api.SourceSpec) error {
	if _, err := webhook.NewEndpoint(spec, in.Secrets); err != nil {
		return err
	}
	in.SetError(limitPart, k.checkBodyLimit(spec))
	tick := time.NewTicker(failureLifetime / 10)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			if time.Since(k.Counts.get(in.Connector.ID).failedAt) > failureLifetime {
				in.SetError(writePart, nil)
			}
		}
	}
}

// Report implements connectors.Kind.
func (k Kind) Report(c *metadata.Connector) api.SourceStatus { return k.Counts.get(c.ID).SourceStatus }

// Merge implements connectors.Kind.
func (Kind) Merge(
	_ context.Context, c *metadata.Connector, _ api.SourceSpec, reports map[string]api.SourceStatus, sight connectors.Sight,
) api.SourceStatus {
	sum := api.SourceStatus{Path: api.WebhookPath + c.Name}
	for _, r := range reports {
		sum.Stored += r.Stored
		sum.Duplicates += r.Duplicates
		sum.Filtered += r.Filtered
		sum.Rejected += r.Rejected
		sum.Failed += r.Failed
		sum.Unverified += r.Unverified
		if r.LastDelivery.After(sum.LastDelivery) {
			sum.LastDelivery = r.LastDelivery
		}
		if r.LastRefusalAt.After(sum.LastRefusalAt) {
			sum.LastRefusal, sum.LastRefusalAt = sight.Text(r.LastRefusal), r.LastRefusalAt
		}
	}
	return sum
}
