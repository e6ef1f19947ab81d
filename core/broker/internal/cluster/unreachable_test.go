package cluster_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
)

func TestBrokersReportCertificatesAndWhyTheyAreUnreachable(t *testing.T) {
	t.Parallel()
	expired := []api.Certificate{{Setting: "peer-cert", Subject: "CN=b", Problem: "expired"}}
	first := brokertest.StartMember(t, nil)
	second, _ := brokertest.MemberAt(t, first, func(o *broker.Options) {
		o.Peer.Certificates = func() []api.Certificate { return expired }
	})
	brokertest.BrokersOf(t, first, func(all []api.Broker) bool {
		return len(all) == 2 && all[0].Certificates == nil && slices.Equal(all[1].Certificates, expired)
	})
	brokertest.CloseBroker(t, second)
	brokertest.BrokersOf(t, first, func(all []api.Broker) bool {
		return all[0].UnreachableCause == "" && strings.Contains(all[1].UnreachableCause, "refused")
	})
}
