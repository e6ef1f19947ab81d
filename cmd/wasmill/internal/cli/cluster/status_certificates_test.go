package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

func TestStatusOfCertificates(t *testing.T) {
	var listed strings.Builder
	showExpiring(&listed, expiringCertificates(api.Broker{ID: "2", Certificates: []api.Certificate{
		{Setting: "tls-cert", ExpiresAt: time.Now().AddDate(0, 0, 20)},
		{Setting: "tls-client-ca", ExpiresAt: time.Now().AddDate(1, 0, 0)},
		{Setting: "peer-cert", Subject: "CN=b", Problem: "expired at noon"},
		{Setting: "peer-ca", Subject: "CN=CA", Problem: "expires at noon"},
	}}))
	if got := listed.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "--tls-cert of broker 2 expires") {
		t.Errorf("listed %q", got)
	}
}
