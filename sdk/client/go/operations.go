package client

import (
	"context"
	"net/url"

	"github.com/wasmill/wasmill/core/api"
)

// Operations are the changes of a whole cluster that cannot be undone.
type Operations struct{ Client *Client }

// ReplaceOptions are the options of TakeOver.
type ReplaceOptions struct {
	// Force also replaces an original that has no claim in the tier store, and may therefore still be running.
	Force bool
}

// Finalize raises the format version to that of the brokers' release. No broker can be downgraded afterward.
func (o Operations) Finalize(ctx context.Context) (*api.Finalized, error) {
	r := post("finalize the upgrade", "/v1/cluster/finalize")
	r.repeatable = true
	return result[api.Finalized](ctx, o.Client, r, "format_version", nil)
}

// TakeOver declares that the cluster replaces its original and all other copies, which must never run again. It fails with
// a retriable error until the original's claims in the tier store have expired, and while brokers restart.
func (o Operations) TakeOver(ctx context.Context, options ReplaceOptions) (*api.TakenOver, error) {
	r := post("take over from the original", "/v1/cluster/take-over")
	r.repeatable = true
	if options.Force {
		r.query = url.Values{"force": {"true"}}
	}
	return result[api.TakenOver](ctx, o.Client, r, "brokers", nil)
}

// SetMaintenance starts or ends the maintenance mode of a broker, which moves its leaderships to other brokers but no data.
// It returns before the transfers: Client.Brokers reports their progress in Broker.MaintenanceStatus.
func (o Operations) SetMaintenance(ctx context.Context, id string, enabled bool) (*Broker, error) {
	return o.alterBroker(ctx, "set the maintenance mode of broker "+id, id, api.BrokerChange{Maintenance: &enabled})
}

func (o Operations) alterBroker(ctx context.Context, op, id string, change api.BrokerChange) (*Broker, error) {
	r := post(op, "/v1/brokers/"+seg(id))
	r.method, r.repeatable = "PATCH", true
	out := new(Broker)
	if err := o.Client.doJSON(ctx, r, change, out); err != nil {
		return nil, err
	}
	return out, nil
}
