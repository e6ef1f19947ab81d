package access_test

import (
	"context"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func TestEachQuotaIsCharged(t *testing.T) {
	s := start(t, broker.AuthOn)
	large := strings.Repeat("w", 100_000) // at one unit per second, no machine is slow enough to pay that off
	s.produce(s.admin, "raw", large)
	s.check(third(s.SetPipeline(s.admin, "out", api.PipelineSpec{Stages: commands}, nil)))
	s.check(third(s.PutQueue(s.admin, "q", api.QueueSpec{Topic: "raw"}, broker.OffsetSpec{})))
	at := ok(s.JoinGroup(s.admin, "g", api.GroupJoin{Topics: []string{"raw"}}, broker.OffsetSpec{}))(t)
	ok(s.Security().AddACLs(s.admin, []api.ACL{{Principal: "User:*", Role: "developer", Name: "*"}}))(t)
	produced, fetched := api.QuotaLimits{ProduceBytesPerSecond: 1}, api.QuotaLimits{FetchBytesPerSecond: 1}
	fuel := api.QuotaLimits{FuelPerSecond: 1}
	for user, c := range map[string]struct {
		limits api.QuotaLimits
		work   broker.Work
		do     func(context.Context) error
	}{
		"produce": {produced, broker.WorkProduce, func(ctx context.Context) error {
			return second(s.ProduceRecords(ctx, "dead", records(large)))
		}},
		"batches": {produced, broker.WorkProduceInTransaction, func(ctx context.Context) error {
			return second(s.ProduceBatches(ctx, "dead", 0, recordtest.Batch(t, large)))
		}},
		"fetch": {fetched, broker.WorkFetch, func(ctx context.Context) error { return s.fetch(ctx, "raw") }},
		"queue": {fetched, broker.WorkFetch, func(ctx context.Context) error {
			return second(s.Receive(ctx, "q", queues.Want{}))
		}},
		"group": {fetched, broker.WorkFetch, func(ctx context.Context) error {
			ok(s.FetchGroup(ctx, broker.GroupFetch{Group: "g", At: *at, MaxBytes: 1 << 20, MaxTotal: 1 << 20}))(t).Release()
			return nil
		}},
		"view": {fuel, broker.WorkFetch, func(ctx context.Context) error { return s.fetch(ctx, "masked") }},
		"pipeline": {fuel, broker.WorkProduce, func(ctx context.Context) error {
			return second(s.ProduceRecords(ctx, "out", records("w")))
		}},
		"trap": {api.QuotaLimits{FuelPerSecond: 10_000}, broker.WorkProduce, func(ctx context.Context) error {
			return second(s.ProduceRecords(ctx, "out", records("t", "t", "t")))
		}},
		"dry-run": {fuel, broker.WorkRunModule, func(ctx context.Context) error {
			return second(s.DryRun(ctx, "commands", 0, broker.DryRunRequest{Records: recordtest.Values("w")}))
		}},
	} {
		s.check(second(s.Security().SetQuota(s.admin, api.Quota{Principal: "User:*", QuotaLimits: c.limits})))
		ctx := s.as(user)
		s.check(s.Security().Admit(ctx, c.work))
		s.check(c.do(ctx))
		want := errcode.ThrottlingQuotaExceeded
		if c.work == broker.WorkProduceInTransaction {
			want = errcode.TransactionAbortable
		}
		if err := s.Security().Admit(ctx, c.work); !errcode.Is(err, want) || len(s.log.lines("principal=User:"+user+" ")) != 1 {
			t.Errorf("%s: %v; logged %q", user, err, s.log.lines("quota exceeded"))
		}
		s.check(s.Security().Admit(ctx, broker.WorkAdminister))
		s.check(s.Security().Admit(s.admin, c.work))
		s.check(second(s.Security().SetQuota(s.admin, api.Quota{Principal: "User:" + user}))) // overrides the default
		s.check(s.Security().Admit(ctx, c.work))
	}
}

func TestTransactionalWriteWaitsForItsQuota(t *testing.T) {
	s := start(t, broker.AuthOn)
	limits := api.QuotaLimits{RequestsPerSecond: 20}
	s.check(second(s.Security().SetQuota(s.admin, api.Quota{Principal: "User:app", QuotaLimits: limits})))
	app := s.as("app")
	for range 25 {
		s.check(s.Security().Admit(app, broker.WorkProduceInTransaction))
	}
}
