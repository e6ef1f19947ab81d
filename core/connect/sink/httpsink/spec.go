package httpsink

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

const (
	maxHeaders = 32
	maxRate    = 1_000_000
)

// Driver delivers to an api.HTTPDestination. It sends nothing to the endpoint before the first record.
var Driver = sink.RequestDriver{Check: prepare, New: newDestination}

// reservedHeader matches the headers that the sink or the transport sets.
var reservedHeader = regexp.MustCompile(
	`(?i)^(host|connection|content-length|transfer-encoding|te|trailer|upgrade|expect|idempotency-key|webhook-.*|wasmill-.*)$`)

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

func prepare(spec *api.SinkSpec) error {
	d, batches := spec.HTTP, spec.BatchSize > 1
	u, err := outbound.ParseEndpoint(d.URL)
	if err != nil {
		return err
	}
	if batches {
		d.Format = cmp.Or(d.Format, api.SinkFormatJSON)
	}
	d.Format = cmp.Or(d.Format, api.SinkFormatRaw)
	switch {
	case d.Format == api.SinkFormatRaw && batches:
		return invalid("the raw format holds one record per request; use json, text, ndjson or array for batches")
	case d.Method == http.MethodGet && d.Format != api.SinkFormatRaw:
		return invalid("a GET request has no body; use the raw format and a batch size of 1, or another method")
	case d.ReplyTopic != "" && batches:
		return invalid("a reply belongs to one record, so a reply topic needs a batch size of 1")
	case d.TLS != nil && u.Scheme != "https":
		return invalid("TLS settings need an https URL")
	case d.MaxAttempts > 0 && spec.DeadLetterTopic == "":
		return invalid("http.max_attempts needs a topic for the records that reach the limit; set dead_letter_topic")
	}
	_, err = parse(d)
	return cmp.Or(err, checkHeaders(d), outbound.CheckTLS(d.TLS), outbound.CheckOAuth(d.OAuth))
}

// parsed holds the settings that have a syntax of their own.
type parsed struct {
	rules    statusRules
	path     pathTemplate
	interval time.Duration // between requests
}

func parse(d *api.HTTPDestination) (parsed, error) {
	rules, rulesErr := parseRules(d)
	path, pathErr := parsePath(d.Path)
	interval, rateErr := parseRate(d.RateLimit)
	return parsed{rules, path, interval}, cmp.Or(rulesErr, pathErr, rateErr)
}

var rateUnits = map[string]time.Duration{"": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour}

// parseRate returns the time between two requests, or 0 for no limit.
func parseRate(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	count, unit, _ := strings.Cut(text, "/")
	n, err := strconv.ParseInt(count, 10, 64)
	if err != nil || n < 1 || n > maxRate || rateUnits[unit] == 0 {
		return 0, invalid("http.rate_limit must be a number from 1 to %d and a unit, such as 100/s, 30/m or 500/h", maxRate)
	}
	return rateUnits[unit] / time.Duration(n), nil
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
		case canonical == "Authorization" && d.OAuth != nil:
			return invalid("http.oauth sets the header Authorization; remove the header or http.oauth")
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
