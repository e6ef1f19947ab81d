package telemetry

import (
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/wasmill/wasmill/core/broker"
)

// RegisterCertificates names the function that has the expiry of the certificates in use, by the name of their setting.
// It is called until Shutdown has returned.
func (t *Telemetry) RegisterCertificates(expiries func() map[string]time.Time) {
	t.certificates.Store(&expiries)
}

// RegisterSecurity names the function that counts refused requests. It is called until Shutdown has returned.
func (t *Telemetry) RegisterSecurity(figures func() broker.SecurityFigures) {
	t.security.Store(&figures)
}

func (i *instruments) makeSecurity(count func(into *counter, name, unit, help string),
	show func(into *gauge, name, unit, help string),
) {
	count(&i.failedAuthentications, "wasmill.auth.failures", "{request}", "Failed authentications, also in log mode.")
	count(&i.denials, "wasmill.auth.denials", "{denial}", "Operations that the ACLs denied, also in log mode.")
	count(&i.throttled, "wasmill.quota.throttled", "{request}", "Requests refused because a quota was exceeded.")
	show(&i.certificateExpiry, "wasmill.tls.certificate.expiry.timestamp", "s",
		"Unix time at which the first of a setting's loaded certificates expires.")
}

func (t *Telemetry) collectSecurity(o metric.Observer) {
	if figures := t.security.Load(); figures != nil {
		f, i := (*figures)(), &t.instruments
		o.ObserveInt64(i.failedAuthentications, f.FailedAuthentications)
		o.ObserveInt64(i.denials, f.Denials)
		o.ObserveInt64(i.throttled, f.Throttled)
	}
	if expiries := t.certificates.Load(); expiries != nil {
		for setting, at := range (*expiries)() {
			o.ObserveInt64(t.instruments.certificateExpiry, at.Unix(), labels(attribute.String("setting", setting)))
		}
	}
}
