package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

func TestStatusOfCertificates(t *testing.T) {
	var h Health
	var listed strings.Builder
	showExpiring(&listed, h.examineCertificates(api.Broker{ID: "2", Certificates: []api.Certificate{
		{Setting: "tls-cert", ExpiresAt: time.Now().AddDate(0, 0, 20)},
		{Setting: "tls-client-ca", ExpiresAt: time.Now().AddDate(1, 0, 0)},
		{Setting: "peer-cert", Subject: "CN=b", Problem: "expired at noon"},
		{Setting: "peer-ca", Subject: "CN=CA", Problem: "expires at noon"},
	}}))
	if got := listed.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "--tls-cert of broker 2 expires") {
		t.Errorf("listed %q", got)
	}
	if p := h.Problems; len(p) != 2 || p[0].Error != "the certificate CN=b in --peer-cert expired at noon" ||
		!strings.HasPrefix(p[0].Remedy, "Renew") || !strings.HasPrefix(p[1].Remedy, "Replace the CA") {
		t.Errorf("problems %+v", p)
	}
}

func TestStatusNamesWhyABrokerIsUnreachable(t *testing.T) {
	got := whyUnreachable(api.Broker{HTTP: "http://b:8640", Peer: "b:8641", UnreachableCause: "b:8641: TLS handshake failed"})
	if got != "it cannot be reached at its peer address b:8641: TLS handshake failed" {
		t.Error(got)
	}
}
