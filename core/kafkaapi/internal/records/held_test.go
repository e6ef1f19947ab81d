package records_test

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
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

func (s *linkSite) finalize() {
	s.t.Helper()
	_, err := broker.Operations{Broker: s.Broker}.Finalize(s.t.Context())
	kafkatest.Must(s.t, err)
}

func TestWindowsInAHeldClusterWaitForTheWatermarkOfALink(t *testing.T) {
	t.Parallel()
	for _, promoted := range []bool{false, true} {
		a, b := startSite(t, 1), startHeldSite(t)
		a.routeUnordered()
		b.link("a", a, "merged")
		b.copy("merged", "independent")
		b.topic("feeder", 1, "delete")
		b.derive("feeder", "indirect", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
		b.copy("merged", "feeder")
		b.want("independent", "", "", "", "", "", "")
		if promoted {
			_, err := broker.Links{Broker: b.Broker}.Promote(t.Context(), "a", api.LinkPromotion{Force: true})
			kafkatest.Must(t, err)
		}
		b.derive("merged", "direct", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
		b.awaitReport("direct", "finalize")
		b.awaitReport("feeder", "finalize")

		b.finalize()
		b.want("direct", `"count":2`, `"count":2`)
		b.want("indirect", `"count":2`, `"count":2`)
	}
}

func TestAHeldSourceReportsTheWatermarkOfItsRoutes(t *testing.T) {
	t.Parallel()
	a, b := startHeldSite(t), startSite(t, 1)
	a.route()
	a.put("in", 1, 1, 0, linkMinute)
	a.put("in", 0, 1, 0, linkMinute, 2*linkMinute)
	b.link("a", a, "merged")
	b.derive("merged", "counts", "aggregate", `{"size":"1m","grace":"0s"}`, api.IdleTimeoutOff)
	b.want("counts", `"count":2`)
	a.put("in", 1, 1, linkMinute+1, 2*linkMinute)
	b.want("counts", `"count":2`, `"count":3`)
}

func TestAHeldClusterCopiesNoRenamedField(t *testing.T) {
	t.Parallel()
	a, b := startSite(t, 1), startHeldSite(t)
	a.toJSON()
	a.putAvro("raw", `"type":"string","name":"email"`, "\x02x")
	b.link("a", a, "plain")
	const masked = "[redacted]"
	b.derive("plain", "masked", "redact", `{"mask":["email"]}`, 0)
	b.want("masked", masked)
	a.putAvro("raw", `"type":"string","name":"mail","aliases":["email"]`, "\x02x")
	a.want("plain", `"email"`, `"mail"`)
	replicatest.Await(t, "the link reports the hold", func() bool {
		link, err := broker.Connectors{Broker: b.Broker}.Describe(t.Context(), api.KindLink, "a")
		return err == nil && strings.Contains(link.LastError, "finalized")
	})
	b.want("plain", `"email"`)

	b.finalize()
	b.want("masked", masked, masked)
}
