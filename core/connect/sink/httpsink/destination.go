// Package httpsink sends the records of a sink to an HTTP endpoint, signed as Standard Webhooks specifies.
package httpsink

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

// Destination implements sink.Destination.
type Destination struct {
	sink.Env
	parsed
	stream    string   // the part of a record's id that identifies its cluster and topic
	url       *url.URL // may contain a secret
	client    *http.Client
	header    http.Header
	signers   []*standardwebhooks.Webhook
	condition sink.Condition // nil without accept_if

	sent        outbound.Secrets      // those that every request contains
	tokens      *outbound.TokenSource // nil without OAuth
	credentials atomic.Pointer[credentials]
}

func newDestination(o sink.Env) (sink.Destination, error) {
	// A restored or recovered cluster may give an offset to another record. It has another id or another copy number.
	source := fmt.Appendf(nil, "%s\n%d\n%s", o.ClusterID, o.TopicID, o.Spec.Topic)
	if o.Copy != 0 {
		source = fmt.Appendf(source, "\n%d", o.Copy)
	}
	stream := sha256.Sum256(source)
	d := &Destination{Env: o, stream: fmt.Sprintf("%x", stream[:12]), header: http.Header{"User-Agent": {"wasmill"}}}
	spec := o.Spec.HTTP
	var err error
	if d.url, err = outbound.ParseEndpoint(spec.URL); err == nil && spec.URLSuffixSecret != "" {
		d.url, err = outbound.WithSuffix(d.url, d.secret(spec.URLSuffixSecret))
	}
	if err != nil {
		return nil, err
	}
	for name, value := range spec.Headers {
		d.header.Set(name, value)
	}
	sent := outbound.Secrets{spec.URLSuffixSecret: d.secret(spec.URLSuffixSecret)}
	for name, secret := range spec.SecretHeaders {
		if !isHeaderValue(d.secret(secret)) {
			return nil, invalid("secret %q contains a control character, so it cannot be the value of a header", secret)
		}
		sent[secret] = d.secret(secret)
		d.header.Set(name, sent[secret])
	}
	d.sent = sent
	d.credentials.Store(&credentials{secrets: o.Secrets, echoes: outbound.NewEchoFilter(sent)})
	for _, secret := range spec.SigningSecrets {
		signer, err := standardwebhooks.NewWebhook(d.secret(secret))
		if err != nil {
			return nil, invalid("secret %q is not a signing key; it must be whsec_ followed by random bytes in padded Base64", secret)
		}
		d.signers = append(d.signers, signer)
	}
	config, err := outbound.TLSConfig(spec.TLS, o.Secrets)
	if err != nil {
		return nil, err
	}
	if spec.OAuth != nil {
		if d.tokens, err = outbound.NewTokenSource(o.Dialer, *spec.OAuth, spec.TLS, o.Secrets); err != nil {
			return nil, err
		}
	}
	if d.parsed, err = parse(spec); err == nil && spec.AcceptIf != "" {
		d.condition, err = o.Compile(spec.AcceptIf)
	}
	if err != nil {
		return nil, err
	}
	d.client = o.Dialer.HTTPClient(outbound.HTTPOptions{Connections: o.Spec.Concurrency, TLS: config})
	return d, nil
}

// secret returns a value without the line break that a file or a shell may have added.
func (d *Destination) secret(name string) string { return strings.TrimSpace(d.Secrets[name]) }

// Close implements sink.Destination.
func (d *Destination) Close() {
	d.client.CloseIdleConnections()
	if d.tokens != nil {
		d.tokens.Close()
	}
	if d.condition != nil {
		d.condition.Close()
	}
}

// RequestInterval implements sink.RateLimited.
func (d *Destination) RequestInterval() time.Duration { return d.interval }

// Send implements sink.Destination.
func (d *Destination) Send(ctx context.Context, r sink.Request) (*sink.Reply, error) {
	m, err := d.encode(r.Records)
	if err == nil {
		m.credentials, err = d.currentCredentials(ctx)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := withTimeout(ctx, d.timeout(), &r)
	defer cancel()
	response, err := d.post(ctx, m, r.Records)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // the outcome does not depend on it
	if d.tokens != nil && response.StatusCode != http.StatusUnauthorized {
		d.tokens.Accept()
	} else if d.tokens != nil && !r.Renewed && d.tokens.Reject(m.token) {
		return nil, sink.ErrStaleCredential
	}
	accepted := response.StatusCode/100 == 2 ||
		d.rules.of(response.StatusCode) == accept && len(r.Records) == 1 && !d.inProgress(response, r.Records)
	if accepted && (d.Spec.HTTP.ReplyTopic != "" || d.condition != nil) {
		return d.readSuccess(ctx, r, m, response)
	}
	// The status is the outcome. The body is read only to reuse the connection, and to explain a failure.
	defer time.AfterFunc(drainTime, cancel).Stop()
	body, _, _ := outbound.ReadBody(response, smallBody)
	if accepted {
		return nil, nil
	}
	return nil, d.statusError(response, m.detail(response, body), r.Records)
}

// withTimeout limits the time of a request. Its waits in r.Reserve do not count, because the endpoint is not their cause.
func withTimeout(parent context.Context, timeout time.Duration, r *sink.Request) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	deadline, reserve := time.Now().Add(timeout), r.Reserve
	timer := time.AfterFunc(timeout, func() { cancel(context.DeadlineExceeded) })
	r.Reserve = func(ctx context.Context, bytes int64) error {
		timer.Stop()
		left := time.Until(deadline)
		err := reserve(ctx, bytes)
		deadline = time.Now().Add(left)
		timer.Reset(left)
		return err
	}
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// post sends a message, and marks its records if the endpoint may still be processing them.
func (d *Destination) post(ctx context.Context, m message, records []*sink.Record) (*http.Response, error) {
	var sent atomic.Int32 // the transport itself repeats a request whose reused connection breaks
	request, err := d.newRequest(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Add(1) }}), m)
	if err != nil {
		return nil, d.failure(m.credentials, err)
	}
	response, err := d.client.Do(request)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err) // HTTP/2 reports only that the request was canceled
	}
	switch {
	case err != nil && sent.Load() == 0:
		return nil, d.failure(m.credentials, err)
	case err != nil:
		return nil, d.incomplete(m, records, err)
	case sent.Load() > 1 || isGatewayError(response.StatusCode):
		markInDoubt(records)
	}
	return response, nil
}

// incomplete describes a sent request whose response is missing or cut off. One of its records may be the cause.
func (d *Destination) incomplete(m message, records []*sink.Record, err error) error {
	markInDoubt(records)
	return &sink.Failure{
		Err: d.failure(m.credentials, err), Summary: d.url.Host + " sent no complete response",
		Scope: sink.ScopeRecord, MaxAttempts: d.Spec.HTTP.MaxAttempts,
	}
}

func (d *Destination) timeout() time.Duration {
	return time.Duration(d.Spec.TimeoutMS) * time.Millisecond
}

// newRequest signs a message with the current time.
func (d *Destination) newRequest(ctx context.Context, m message) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, cmp.Or(d.Spec.HTTP.Method, http.MethodPost), m.url, bytes.NewReader(m.body))
	if err != nil {
		return nil, err
	}
	now := time.Now()
	request.Header = m.header
	maps.Copy(request.Header, d.header)
	if m.token != "" {
		request.Header.Set("Authorization", "Bearer "+m.token)
	}
	request.Header.Set("Idempotency-Key", m.id)
	request.Header.Set(standardwebhooks.HeaderWebhookID, m.id)
	request.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	signatures := make([]string, len(d.signers))
	for i, signer := range d.signers {
		if signatures[i], err = signer.Sign(m.id, now, m.body); err != nil {
			return nil, err
		}
	}
	if len(signatures) > 0 {
		request.Header.Set(standardwebhooks.HeaderWebhookSignature, strings.Join(signatures, " "))
	}
	return request, nil
}

// failure describes a request without a complete response. It names only the host, because the URL may contain a secret.
func (d *Destination) failure(c *credentials, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s sent no complete response within %s (check the endpoint, or raise timeout_ms)", d.url.Host, d.timeout())
	}
	if quoting, ok := errors.AsType[*url.Error](err); ok {
		err = quoting.Err
	}
	err = outbound.WithTLSRemedy(err)
	if c.token != "" { // the error can quote a malformed response, and the connector knows only the stored secrets
		err = c.secrets.ScrubError(err)
	}
	return fmt.Errorf("send to %s: %w", d.url.Host, err)
}
