package telemetry

import (
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// RegisterCertificates names the function that has the expiry of the certificates in use, by the name of their setting.
// It is called until Shutdown has returned.
func (t *Telemetry) RegisterCertificates(expiries func() map[string]time.Time) {
	t.certificates.Store(&expiries)
}

func (i *instruments) makeSecurity(show func(into *gauge, name, unit, help string)) {
	show(&i.certificateExpiry, "wasmill.tls.certificate.expiry.timestamp", "s",
		"Unix time at which the first of a setting's loaded certificates expires.")
}

func (t *Telemetry) collectSecurity(o metric.Observer) {
	if expiries := t.certificates.Load(); expiries != nil {
		for setting, at := range (*expiries)() {
			o.ObserveInt64(t.instruments.certificateExpiry, at.Unix(), labels(attribute.String("setting", setting)))
		}
	}
}
