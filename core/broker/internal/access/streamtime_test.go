package access_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/errcode"
)

func TestWaitingForHidesUpstreamNames(t *testing.T) {
	s := start(t, broker.AuthOn)
	ctx := s.as("shop", "describe derivation shop", "describe topic raw")
	guard := &access.Guard{
		Mode: broker.AuthOn, Image: s.Parts.Meta.Image, Catalog: s.Parts.Catalog, Lease: s.Parts.Fresh.Lease, Logger: slog.New(slog.DiscardHandler),
	}
	for text, want := range map[string]string{
		"derivation hr, partition 0 (paused)": "an upstream derivation, partition 0 (paused)",
		"pipeline hr, partition 1":            "an upstream pipeline, partition 1",
		"producers of topic hr":               "producers of an upstream topic",
		"derivation shop, partition 0":        "derivation shop, partition 0",
		"producers of topic raw":              "producers of topic raw",
	} {
		d := &api.Derivation{Name: "shop", Progress: []api.DerivationProgress{{WaitingFor: text}}}
		if got := (access.Redactor{Guard: guard}).Derivation(ctx, d).Progress[0].WaitingFor; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAQuotaReportsTheTopicsThatItDelays(t *testing.T) {
	s := start(t, broker.AuthOn)
	ctx := s.as("app", "write topic raw")
	ok(s.Security().SetQuota(s.admin, api.Quota{Principal: "User:app", QuotaLimits: api.QuotaLimits{ProduceBytesPerSecond: 1024}}))(t)
	delayed := map[string]time.Duration{}
	quotas := &access.Quotas{
		Image: s.Parts.Meta.Image, Logger: slog.New(slog.DiscardHandler), OnThrottle: func(topic string, wait time.Duration) { delayed[topic] = wait },
	}
	_, tab := quotas.Open(ctx)
	tab.ChargeWrite(access.Write{Topic: "raw", Batches: make([]byte, 1<<20)})
	s.want(errcode.ThrottlingQuotaExceeded, quotas.Admit(ctx, access.Produce))
	if len(delayed) != 1 || delayed["raw"] < time.Second {
		t.Errorf("delayed: %v", delayed)
	}
}
