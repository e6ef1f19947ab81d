package cluster

import (
	"fmt"
	"io"
	"strings"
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

// examineCertificates adds the problems of a broker's certificates, and returns the others that expire soon.
func (h *Health) examineCertificates(b api.Broker) (expiring []expiringCertificate) {
	for _, c := range b.Certificates {
		if c.Problem == "" {
			if time.Until(c.ExpiresAt) < expiryNotice {
				expiring = append(expiring, expiringCertificate{b.ID, c})
			}
			continue
		}
		remedy := "Renew it before you restart any broker. The broker reloads the file by itself."
		if strings.HasSuffix(c.Setting, "-ca") {
			remedy = "Replace the CA before you restart any broker, or remove it from the file if no certificate depends on it."
		}
		h.Problems = append(h.Problems, problem{
			What: "broker", Name: b.ID, Remedy: remedy,
			Error: fmt.Sprintf("the certificate %s in --%s %s", c.Subject, c.Setting, c.Problem),
		})
	}
	return expiring
}

func showExpiring(w io.Writer, expiring []expiringCertificate) {
	for _, c := range expiring {
		fmt.Fprintf(w, "Certificate  --%s of broker %s expires at %s\n", display.Plain(c.Setting), c.Broker, c.ExpiresAt.Format(time.RFC3339))
	}
}

// whyUnreachable describes an unreachable broker. Earlier releases report no cause.
func whyUnreachable(b api.Broker) string {
	if b.UnreachableCause == "" {
		return "it cannot be reached at " + b.HTTP
	}
	return fmt.Sprintf("it cannot be reached at its peer address %s: %s", b.Peer, strings.TrimPrefix(b.UnreachableCause, b.Peer+": "))
}
