package cluster

import (
	"fmt"
	"io"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/core/api"
)

// expiryNotice is how long before its expiry status lists a certificate that has no problem yet.
const expiryNotice = 30 * 24 * time.Hour

// expiringCertificate is a valid certificate that expires within expiryNotice.
type expiringCertificate struct {
	Broker string `json:"broker"`
	api.Certificate
}

func expiringCertificates(b api.Broker) (expiring []expiringCertificate) {
	for _, c := range b.Certificates {
		if c.Problem == "" && time.Until(c.ExpiresAt) < expiryNotice {
			expiring = append(expiring, expiringCertificate{b.ID, c})
		}
	}
	return expiring
}

func showExpiring(w io.Writer, expiring []expiringCertificate) {
	for _, c := range expiring {
		fmt.Fprintf(w, "Certificate  --%s of broker %s expires at %s\n", display.Plain(c.Setting), c.Broker, c.ExpiresAt.Format(time.RFC3339))
	}
}
