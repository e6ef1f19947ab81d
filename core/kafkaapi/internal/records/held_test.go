package records_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/replica/replicatest"
)

func startHeldSite(t *testing.T) *linkSite {
	hold := func(o *broker.Options) {
		o.AllowOutbound, o.HoldFormatVersion = []string{"127.0.0.1"}, metadata.FlowVersion-1
	}
	return &linkSite{Node: kafkatest.Start(t, kafkatest.Options{Brokers: 1, Change: hold}).Nodes[0], t: t}
}

// finalize first checks that the topics of link "a" cannot be promoted, which would end the wait of their stages.
func (s *linkSite) finalize() {
	s.t.Helper()
	_, err := broker.Links{Broker: s.Broker}.Promote(s.t.Context(), "a", api.LinkPromotion{})
	if !errcode.Is(err, errcode.LinkLagging) || !strings.Contains(err.Error(), "finalize") {
		s.t.Fatalf("promotion: %v", err)
	}
	_, err = broker.Operations{Broker: s.Broker}.Finalize(s.t.Context())
	kafkatest.Must(s.t, err)
}

func TestWindowsInAHeldClusterWaitForTheWatermarkOfALink(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startHeldSite(t)
	a.routeUnordered()
	b.link("a", a, "merged")
	b.copy("merged", "independent")
	b.topic("feeder", 1, "delete")
	b.derive("feeder", "indirect", "aggregate", `{"size":"1m"}`, api.IdleTimeoutOff)
	b.copy("merged", "feeder")
	b.derive("merged", "direct", "aggregate", `{"size":"1m"}`, api.IdleTimeoutOff)
	b.want("independent", "", "", "", "", "", "")
	b.awaitReport("direct", "finalize")
	b.awaitReport("feeder", "finalize")

	b.finalize()
	b.want("direct", `"count":2`, `"count":2`)
	b.want("indirect", `"count":2`, `"count":2`)
}

func TestStagesInAHeldClusterWaitForTheRenamesOfALink(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startHeldSite(t)
	a.toJSON()
	a.putAvro("raw", `"type":"string","name":"email"`, "\x02x")
	b.link("a", a, "plain")
	const mask, masked = `{"mask":["email"]}`, "[redacted]"
	b.derive("plain", "before", "redact", mask, 0)
	b.want("before", masked)
	a.putAvro("raw", `"type":"string","name":"mail","aliases":["email"]`, "\x02x")
	b.want("plain", `"email"`, `"mail"`)

	b.derive("plain", "after", "redact", mask, 0)
	_, _, err := b.PutView(t.Context(), "view", api.ViewSpec{Topic: "plain", Stages: []api.Stage{{Module: "redact", Config: []byte(mask)}}}, nil)
	kafkatest.Must(t, err)
	b.awaitReport("after", "finalize")
	if got := b.values("view"); len(got) > 0 {
		t.Errorf("the view shows %q", got)
	}

	b.finalize()
	for _, name := range []string{"before", "after", "view"} {
		b.want(name, masked, masked)
	}
}

func TestAJoinInAHeldClusterWaitsForTheRenamesOfALinkedTable(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startHeldSite(t)
	a.toJSON()
	a.topic("table", 1, "compact")
	a.derive("plain", "table", "rekey", `{"fields":["email"]}`, 0)
	a.putAvro("raw", `"type":"string","name":"email"`, "\x02j")
	a.putAvro("raw", `"type":"string","name":"mail","aliases":["email"]`, "\x02k")
	b.link("a", a, "table")
	b.topic("orders", 1, "delete")
	b.join("orders", "joined", "table")
	b.put("orders", 0, 1, 0)
	b.awaitReport("joined", "finalize")
	replicatest.Await(t, "the table is copied", func() bool { return len(b.values("table")) == 2 })

	b.finalize()
	b.want("joined", `"mail":"k"`)
}
