package httpsink

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

const (
	// A request whose outcome is unknown may be in progress for doubtTimeouts request timeouts, and at least for minDoubt.
	doubtTimeouts = 10
	minDoubt      = 30 * time.Second
	// blockingAttempts is the default limit for a record that gets a 500 and blocks the other keys of its partition.
	blockingAttempts = 8
)

// endpointStatuses are the client errors that any record would get: they describe the credentials, the URL or the load.
var endpointStatuses = []int{
	http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusMethodNotAllowed, http.StatusNotAcceptable,
	http.StatusProxyAuthRequired, http.StatusRequestURITooLong, http.StatusMisdirectedRequest, http.StatusUpgradeRequired,
	http.StatusTooManyRequests,
}

// ambiguousStatuses are the client errors that, like server errors, can describe either the endpoint or one record.
var ambiguousStatuses = []int{http.StatusForbidden, http.StatusNotFound, http.StatusRequestTimeout, http.StatusLocked, http.StatusTooEarly}

// rule is the key of the setting that lists a status, or "" if none does.
type rule string

const (
	accept rule = "accept_statuses"
	retry  rule = "retry_statuses"
	refuse rule = "refuse_statuses"
)

var statusPattern = regexp.MustCompile(`^[345](\d\d|xx)$`)

// statusRules has the rules for codes such as 500, and for classes such as 5xx.
type statusRules map[string]rule

func parseRules(d *api.HTTPDestination) (statusRules, error) {
	rules := statusRules{}
	add := func(r rule, statuses []string) error {
		for _, status := range statuses {
			if !statusPattern.MatchString(status) {
				return invalid("http.%s has an invalid item; use codes from 300 to 599, or 3xx, 4xx and 5xx", r)
			}
			if other := rules[status]; other != "" && other != r {
				return invalid("%s is in both http.%s and http.%s; remove one", status, other, r)
			}
			rules[status] = r
		}
		return nil
	}
	return rules, cmp.Or(add(accept, d.AcceptStatuses), add(retry, d.RetryStatuses), add(refuse, d.RefuseStatuses))
}

// of ignores the class of an endpoint status, or an expired credential would give up every record.
func (s statusRules) of(code int) rule {
	text := strconv.Itoa(code)
	if slices.Contains(endpointStatuses, code) {
		return s[text]
	}
	return cmp.Or(s[text], s[text[:1]+"xx"])
}

func (d *Destination) statusText(r *http.Response) string {
	return strings.TrimSpace(fmt.Sprintf("%s responded with %d %s", d.url.Host, r.StatusCode, http.StatusText(r.StatusCode)))
}

// remedy names the settings that can cause a status, in parentheses, or returns "".
func (d *Destination) remedy(code int) string {
	credentials := "the credentials in http.secret_headers, http.url_suffix_secret or http.signing_secrets"
	if d.tokens != nil {
		credentials = "http.oauth.scope, http.oauth.parameters and the client's permissions"
	}
	switch {
	case code/100 == 3:
		return " (a sink follows no redirects; set http.url to the new location)"
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return " (check " + credentials + ")"
	case code == http.StatusNotFound && len(d.path.fields) > 0:
		return " (check http.url and http.path, or list 404 in http.refuse_statuses or http.accept_statuses)"
	case code == http.StatusNotFound, code == http.StatusRequestURITooLong,
		code == http.StatusMisdirectedRequest, code == http.StatusUpgradeRequired:
		return " (check http.url)"
	case code == http.StatusMethodNotAllowed:
		return " (check http.method and http.url)"
	case code == http.StatusNotAcceptable:
		return " (check Accept in http.headers)"
	case code == http.StatusProxyAuthRequired:
		return " (check --outbound-proxy)"
	case code == http.StatusUnsupportedMediaType:
		return " (check http.format, or set Content-Type in http.headers)"
	case code == http.StatusTooManyRequests:
		return " (set a lower http.rate_limit or concurrency)"
	}
	return ""
}

// statusError classifies a response that does not accept its records.
func (d *Destination) statusError(r *http.Response, detail string, records []*sink.Record) error {
	code, text, rule := r.StatusCode, d.statusText(r)+d.remedy(r.StatusCode), d.rules.of(r.StatusCode)
	f := &sink.Failure{Scope: sink.ScopeRecord, Code: code, Detail: detail, MaxAttempts: d.Spec.HTTP.MaxAttempts}
	pause, throttles := outbound.RetryAfter(r.Header, time.Now())
	ofEndpoint := slices.Contains(endpointStatuses, code)
	ownURL := len(d.path.fields) > 0 // then a status about the URL may concern only this record
	if ownURL && (code == http.StatusMethodNotAllowed || code == http.StatusRequestURITooLong) {
		ofEndpoint = false
	}
	switch {
	case rule == "" && ownURL && (code/100 == 3 || code == http.StatusMethodNotAllowed): // retried, because a setting may be wrong
	case rule == "" && code == http.StatusGone && !ownURL:
		f.Err = errors.New(text)
		return sink.Haltf("%w; change the URL, or resume the sink when the endpoint accepts requests again", f)
	case rule == "" && code/100 == 3:
		f.Scope = sink.ScopeDestination
	case throttles:
		if ofEndpoint || code == http.StatusServiceUnavailable {
			f.Scope = sink.ScopeDestination
		} else if d.inProgress(r, records) {
			f.Scope = sink.ScopeRequest
		}
	case d.inProgress(r, records):
		f.Scope = sink.ScopeRequest
		text += " (an earlier attempt may still be in progress)"
	case rule == accept: // the status may describe only one record of the batch, so the batch is bisected
		fallthrough
	case rule == refuse, rule == "" && code/100 == 4 && !ofEndpoint && !slices.Contains(ambiguousStatuses, code):
		return &sink.Refusal{Reason: text, Code: code, Detail: f.Detail}
	case ofEndpoint:
		f.Scope = sink.ScopeDestination
	case rule == "" && code == http.StatusInternalServerError && d.limitsBlockingRecords():
		f.MaxAttempts, f.OnlyIfBlocking = blockingAttempts, true
	}
	f.Err = errors.New(text)
	if throttles {
		return &sink.Throttled{Err: f, For: pause}
	}
	return f
}

// limitsBlockingRecords reports whether blockingAttempts applies. With the order partition, blocking is intended.
func (d *Destination) limitsBlockingRecords() bool {
	return d.Spec.HTTP.MaxAttempts == 0 && d.Spec.DeadLetterTopic != "" && d.Spec.Order != api.SinkOrderPartition
}

// isGatewayError reports whether a proxy may have given up on a request that its server is still processing.
func isGatewayError(code int) bool {
	return code == http.StatusBadGateway || code >= http.StatusGatewayTimeout
}

func markInDoubt(records []*sink.Record) {
	now := time.Now()
	for _, r := range records {
		r.InDoubt = now
	}
}

// inProgress reports whether a 409 may mean that a request with the same Idempotency-Key is still running. The doubt
// expires, because other endpoints respond with 409 to every duplicate.
func (d *Destination) inProgress(r *http.Response, records []*sink.Record) bool {
	return r.StatusCode == http.StatusConflict && slices.ContainsFunc(records, func(r *sink.Record) bool {
		return time.Since(r.InDoubt) < max(doubtTimeouts*d.timeout(), minDoubt)
	})
}
