package httpsink

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/outbound"
	"github.com/wasmill/wasmill/core/internal/webhook"
)

const maxSigningSecrets, maxHeaders = 4, 32

// reservedHeader matches the headers that the sink or the transport sets.
var reservedHeader = regexp.MustCompile(
	`(?i)^(host|connection|content-length|transfer-encoding|te|trailer|upgrade|expect|idempotency-key|webhook-.*|wasmill-.*)$`)

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// Prepare validates a destination and fills in its defaults. It returns the address that it dials.
func Prepare(d *api.HTTPDestination, batchSize int) (address string, _ error) {
	u, err := outbound.ParseURL(d.URL)
	if err != nil {
		return "", err
	}
	if d.Format == "" {
		if d.Format = api.SinkFormatRaw; batchSize > 1 {
			d.Format = api.SinkFormatJSON
		}
	}
	switch {
	case d.Format != api.SinkFormatRaw && d.Format != api.SinkFormatJSON && d.Format != api.SinkFormatText:
		return "", invalid("format must be raw, json or text, not %.40q", d.Format)
	case d.Format == api.SinkFormatRaw && batchSize > 1:
		return "", invalid("the raw format holds one record per request; use json or text for batches")
	case d.ReplyTopic != "" && batchSize > 1:
		return "", invalid("a reply belongs to one record, so a reply topic needs a batch size of 1")
	case len(d.SigningSecrets) > maxSigningSecrets:
		return "", invalid("a sink has at most %d signing secrets", maxSigningSecrets)
	case d.TLS != nil && u.Scheme != "https":
		return "", invalid("TLS settings need an https URL")
	}
	if err := checkHeaders(d); err != nil {
		return "", err
	}
	return outbound.Address(u), outbound.CheckTLS(d.TLS)
}

func checkHeaders(d *api.HTTPDestination) error {
	names := slices.Concat(slices.Sorted(maps.Keys(d.Headers)), slices.Sorted(maps.Keys(d.SecretHeaders)))
	if len(names) > maxHeaders {
		return invalid("a sink has at most %d headers", maxHeaders)
	}
	seen := map[string]bool{}
	for _, name := range names {
		value, plain := d.Headers[name]
		switch canonical := http.CanonicalHeaderKey(name); {
		case !webhook.IsHeaderName(name):
			return invalid("a header name is invalid; use letters, digits and hyphens")
		case reservedHeader.MatchString(name):
			return invalid("the sink sets the header %s itself; remove it", name)
		case seen[canonical]:
			return invalid("the header %s is set twice", name)
		case plain && webhook.CarriesCredential(name):
			return invalid("the header %s may hold a credential; store its value in a secret, and name that in secret_headers "+
				"(--secret-header)", name)
		case !isHeaderValue(value):
			return invalid("the value of the header %s contains a control character", name)
		default:
			seen[canonical] = true
		}
	}
	return nil
}

func isHeaderValue(value string) bool { return !strings.ContainsFunc(value, unicode.IsControl) }

// Secrets returns the names of the secrets that a destination uses.
func Secrets(d *api.HTTPDestination) []string {
	names := slices.Concat(d.SigningSecrets, slices.Collect(maps.Values(d.SecretHeaders)), d.TLS.Secrets())
	if d.URLSuffixSecret != "" {
		names = append(names, d.URLSuffixSecret)
	}
	return names
}
