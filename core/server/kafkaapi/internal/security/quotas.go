package security

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

const (
	userEntity  = "user"
	maxByteRate = 1 << 62
)

// quotas answers the requests about client quotas. Only users have quotas; the default user is User:*.
type quotas struct{ security *broker.Security }

// limits are those of a quota that Kafka has a key for.
func limits(q *api.Quota) map[string]*int64 {
	return map[string]*int64{"producer_byte_rate": &q.ProduceBytesPerSecond, "consumer_byte_rate": &q.FetchBytesPerSecond}
}

func (h quotas) describe(
	ctx context.Context, _ *wire.Request, q *kmsg.DescribeClientQuotasRequest,
) (kmsg.Response, error) {
	all, err := h.security.Quotas(ctx)
	resp := &kmsg.DescribeClientQuotasResponse{
		ErrorCode: codes.Of(err), ErrorMessage: wire.Message(err), Entries: []kmsg.DescribeClientQuotasResponseEntry{},
	}
	for _, quota := range all {
		var name *string
		if quota.Principal != auth.Everyone {
			name = new(strings.TrimPrefix(quota.Principal, auth.UserPrefix))
		}
		entry := kmsg.DescribeClientQuotasResponseEntry{
			Entity: []kmsg.DescribeClientQuotasResponseEntryEntity{{Type: userEntity, Name: name}},
		}
		values := limits(&quota)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			if limit := *values[key]; limit != 0 {
				entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: key, Value: float64(limit)})
			}
		}
		if entry.Values != nil && selects(q, name) {
			resp.Entries = append(resp.Entries, entry)
		}
	}
	return resp, nil
}

// selects reports whether a request asks for a user, which is nil for the default.
func selects(q *kmsg.DescribeClientQuotasRequest, user *string) bool {
	for _, c := range q.Components {
		exact := c.MatchType == kmsg.QuotasMatchTypeExact && user != nil && c.Match != nil && *c.Match == *user
		preset := c.MatchType == kmsg.QuotasMatchTypeDefault && user == nil
		if c.EntityType != userEntity || !exact && !preset && c.MatchType != kmsg.QuotasMatchTypeAny {
			return false
		}
	}
	return len(q.Components) > 0 || !q.Strict
}

func (h quotas) alter(ctx context.Context, _ *wire.Request, q *kmsg.AlterClientQuotasRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAlterClientQuotasResponse()
	for _, e := range q.Entries {
		err := h.change(ctx, e, q.ValidateOnly)
		entry := kmsg.AlterClientQuotasResponseEntry{ErrorCode: codes.Of(err), ErrorMessage: wire.Message(err)}
		for _, entity := range e.Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: entity.Type, Name: entity.Name})
		}
		resp.Entries = append(resp.Entries, entry)
	}
	return resp, nil
}

func (h quotas) change(ctx context.Context, e kmsg.AlterClientQuotasRequestEntry, validateOnly bool) error {
	all, err := h.security.Quotas(ctx)
	if err == nil {
		err = mayAlter(ctx, h.security)
	}
	if err != nil {
		return err
	}
	if len(e.Entity) != 1 || e.Entity[0].Type != userEntity {
		return invalid("quotas apply to users, not to client ids or addresses")
	}
	quota := api.Quota{Principal: auth.Everyone}
	if name := e.Entity[0].Name; name != nil {
		quota.Principal = auth.UserPrefix + *name
	}
	if at := slices.IndexFunc(all, func(x api.Quota) bool { return x.Principal == quota.Principal }); at >= 0 {
		quota = all[at]
	}
	before := quota
	if err := edit(&quota, e.Ops); err != nil {
		return err
	}
	switch {
	case validateOnly || quota == before:
		return auth.CheckPrincipal(quota.Principal)
	case quota.QuotaLimits == api.QuotaLimits{}:
		return h.security.DeleteQuota(ctx, quota.Principal)
	}
	_, err = h.security.SetQuota(ctx, quota)
	return err
}

func edit(quota *api.Quota, ops []kmsg.AlterClientQuotasRequestEntryOp) error {
	for _, op := range ops {
		switch limit := limits(quota)[op.Key]; {
		case limit == nil:
			return invalid("quota %.64q is not supported; use producer_byte_rate or consumer_byte_rate", op.Key)
		case op.Remove:
			*limit = 0
		case op.Value >= 1 && op.Value <= maxByteRate:
			*limit = int64(op.Value)
		default:
			return invalid("%s must be from 1 to %d", op.Key, int64(maxByteRate))
		}
	}
	return nil
}
