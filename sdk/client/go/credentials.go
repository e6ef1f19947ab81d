package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

// ErrCredentials is wrapped when the credentials in Options are invalid or Options.TokenSource fails.
var ErrCredentials = errors.New("cannot use the credentials")

const redacted = "[redacted]"

// Format prints the options without the token and the password.
func (o Options) Format(f fmt.State, verb rune) {
	type options Options // without this method
	if o.Token != "" {
		o.Token = redacted
	}
	if o.Password != "" {
		o.Password = redacted
	}
	_, _ = fmt.Fprintf(f, fmt.FormatString(f, verb), options(o))
}

// credentials supplies the Authorization header. Safe for concurrent use.
type credentials struct {
	source   func(context.Context) (string, error) // nil if the header never changes
	timeout  time.Duration                         // of a call of source
	password bool
	calling  chan struct{} // full during a call of source
	header   atomic.Pointer[authorization]
}

// authorization is a value of the Authorization header. Each result of the token source has its own address.
type authorization struct{ value string }

func newCredentials(o *Options) (*credentials, error) {
	c := &credentials{
		source: o.TokenSource, timeout: o.Timeout, calling: make(chan struct{}, 1),
		password: o.Username != "" || o.Password != "",
	}
	switch {
	case o.Token != "" && c.source != nil, c.password && (o.Token != "" || c.source != nil):
		return nil, fmt.Errorf("%w: set only one of a token, a token source, or a user name and password", ErrCredentials)
	case c.password && (o.Username == "" || o.Password == "" || strings.Contains(o.Username, ":")):
		return nil, fmt.Errorf("%w: set both a user name, without a colon, and a password", ErrCredentials)
	case c.password:
		c.header.Store(&authorization{"Basic " + base64.StdEncoding.EncodeToString([]byte(o.Username+":"+o.Password))})
	case o.Token != "":
		header, err := bearer(o.Token)
		if err != nil {
			return nil, err
		}
		c.header.Store(header)
	}
	return c, nil
}

func bearer(token string) (*authorization, error) {
	token = strings.TrimSpace(token)
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, fmt.Errorf("%w: a token must be one word of printable ASCII characters", ErrCredentials)
	}
	return &authorization{"Bearer " + token}, nil
}

func (c *credentials) configured() bool { return c.source != nil || c.header.Load() != nil }

// get returns the header, or nil without credentials. It calls the token source if there is no token yet, or if the
// current one is refused. Requests that were refused with the same token share one call.
func (c *credentials) get(ctx context.Context, refused *authorization) (*authorization, error) {
	if header := c.header.Load(); c.source == nil || header != refused && header != nil {
		return header, nil
	}
	select {
	case c.calling <- struct{}{}:
		defer func() { <-c.calling }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if header := c.header.Load(); header != refused && header != nil {
		return header, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	token, err := c.source(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: get a token: %w", ErrCredentials, err)
	}
	header, err := bearer(token)
	if err == nil {
		c.header.Store(header)
	}
	return header, err
}

// renewable reports whether err is a 401 response that a new token may resolve.
func (c *credentials) renewable(err error) bool {
	return c.source != nil && statusOf(err) == fasthttp.StatusUnauthorized
}

// accessRefused reports whether err concerns the client's credentials or permissions. Such an error ends a consumer or
// worker as a whole.
func accessRefused(err error) bool {
	status := 0
	if e, ok := errors.AsType[*Error](err); ok {
		status = cmp.Or(e.Status, e.Code.Info().HTTPStatus) // the error of one partition has no status
	}
	return status == fasthttp.StatusUnauthorized || status == fasthttp.StatusForbidden ||
		errors.Is(err, ErrCredentials) || errors.As(err, new(tlsRefusal))
}

// redact removes the credential from an error response. Some proxies quote the request's headers.
func (a *authorization) redact(resp *fasthttp.Response) {
	if a == nil || resp.StatusCode() < fasthttp.StatusMultipleChoices {
		return
	}
	_, secret, _ := bytes.Cut([]byte(a.value), []byte(" "))
	const shortest = 8 // a shorter string could match the field names of the response
	if len(secret) >= shortest && bytes.Contains(resp.Body(), secret) {
		resp.SetBody(bytes.ReplaceAll(resp.Body(), secret, []byte(redacted)))
	}
	if to := resp.Header.Peek(fasthttp.HeaderLocation); bytes.Contains(to, secret) {
		resp.Header.SetBytesV(fasthttp.HeaderLocation, bytes.ReplaceAll(to, secret, []byte(redacted)))
	}
}

func isLoopback(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	return err == nil && ip.IsLoopback() || strings.EqualFold(u.Hostname(), "localhost")
}
