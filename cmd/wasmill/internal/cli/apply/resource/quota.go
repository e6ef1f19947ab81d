package resource

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
)

// Quota limits a user.
type Quota struct {
	Principal string `json:"principal" manifest:"required" doc:"User:NAME, or User:* for each user without a quota."`
	api.QuotaLimits
}

func listQuotas(ctx context.Context, c *Cluster) (list []Resource, err error) {
	if c.Caller.Mode == api.AuthOff {
		return nil, nil
	}
	quotas, err := c.security.Quotas(ctx)
	for _, q := range quotas {
		list = append(list, &Quota{q.Principal, q.QuotaLimits})
	}
	return list, err
}

// Key implements Resource.
func (q *Quota) Key() string { return q.Principal }

// Load implements Resource.
func (q *Quota) Load(r *Report) {
	if q.Principal == "" {
		r.Problem("principal", "the principal is empty; write User:NAME")
	}
}

// Needs implements Resource.
func (q *Quota) Needs() []Need { return nil }

// Plan implements Resource.
func (q *Quota) Plan(_ context.Context, p *Planning) error {
	if p.requireSecurity(); p.Live != nil {
		p.compare("", p.Live, q)
	}
	return nil
}

// Put implements Resource.
func (q *Quota) Put(ctx context.Context, c *Cluster, _ Resource) error {
	_, err := c.security.PutQuota(ctx, q.Principal, q.QuotaLimits)
	return err
}

// Delete implements Resource.
func (q *Quota) Delete(ctx context.Context, c *Cluster) error {
	return c.security.DeleteQuota(ctx, q.Principal)
}
