package client

import "context"

// Rebuilds recomputes the results of derivations beside the running versions.
type Rebuilds struct{ Client *Client }

// Start starts a rebuild, or joins the one in progress. That has finished when Derivation.Rebuild is nil.
func (r Rebuilds) Start(ctx context.Context, name string, spec RebuildSpec, conditions ...Condition) (*Derivation, error) {
	out := new(Derivation)
	call := post("rebuild derivation "+name, "/v1/derivations/"+seg(name)+"/rebuild")
	call.repeatable = true // a second rebuild changes no row
	if err := r.Client.doJSON(ctx, call.under(conditions), spec, out); err != nil {
		return nil, err
	}
	return out, nil
}

// Cancel ends a rebuild that has not begun to write its results. The old version continues.
func (r Rebuilds) Cancel(ctx context.Context, name string) error {
	return r.Client.doJSON(ctx, del("cancel the rebuild of derivation "+name, "/v1/derivations/"+seg(name)+"/rebuild"), nil, nil)
}

// AllowDataLoss lets a change of stages rebuild a derivation whose source no longer has all records that its results stem from.
func AllowDataLoss() Condition { return Condition{flag: "allow_data_loss"} }
