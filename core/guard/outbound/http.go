package outbound

import (
	"cmp"
	"crypto/tls"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const (
	maxURLBytes            = 4096
	maxResponseHeaderBytes = 64 << 10
)

// HTTPOptions configure an HTTP client.
type HTTPOptions struct {
	Connections int           // to one host; 0 for 16
	Timeout     time.Duration // of a request, including its response body; with 0, each context must have a deadline
	TLS         *tls.Config   // nil trusts the system's authorities
}

// HTTPClient returns a client that connects through d. It returns a redirect instead of following it, ignores the
// proxy variables and decompresses nothing. The caller closes its idle connections.
func (d *Dialer) HTTPClient(o HTTPOptions) *http.Client {
	connections := cmp.Or(o.Connections, 16)
	return &http.Client{
		Timeout:       o.Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: d.DialContext, TLSClientConfig: o.TLS, TLSHandshakeTimeout: dialTimeout,
			MaxConnsPerHost: connections, MaxIdleConnsPerHost: connections, IdleConnTimeout: time.Minute,
			MaxResponseHeaderBytes: maxResponseHeaderBytes, DisableCompression: true,
		},
	}
}

// ReadBody reads at most limit bytes of a response and closes it. complete is false if the body is longer.
func ReadBody(r *http.Response, limit int64) (body []byte, complete bool, err error) {
	defer func() { _ = r.Body.Close() }() // closing a response reports nothing about its content
	body, err = io.ReadAll(io.LimitReader(r.Body, limit+1))
	if int64(len(body)) > limit {
		return body[:limit], false, nil
	}
	return body, err == nil, err
}

// RetryAfter returns the pause that the Retry-After header requests, as seconds or as a date. Shopify's seconds have a
// fraction. The caller bounds the pause.
func RetryAfter(h http.Header, now time.Time) (_ time.Duration, ok bool) {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(value, 64); err == nil && strings.Trim(value, "0123456789.") == "" {
		return time.Duration(min(seconds, math.MaxUint32) * float64(time.Second)), true
	}
	at, err := http.ParseTime(value)
	return max(at.Sub(now).Round(time.Second), 0), err == nil
}

// ParseURL is ParseEndpoint for a base URL, to which a client appends paths.
func ParseURL(text string) (*url.URL, error) {
	if strings.Contains(text, "?") {
		return nil, invalid("the URL must not contain a query; remove it")
	}
	return ParseEndpoint(text)
}

// ParseEndpoint parses the URL of a definition. Definitions are shown, logged and exported, so it refuses the parts that
// often carry credentials. Its errors do not quote the text.
func ParseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || len(text) > maxURLBytes:
		return nil, invalid("the URL must have the form http[s]://HOST[:PORT][/PATH], with at most %d bytes", maxURLBytes)
	case u.User != nil:
		return nil, invalid("the URL must not contain a user name or password; send an Authorization header from a secret")
	case strings.Contains(text, "#"):
		return nil, invalid("the URL must not contain a fragment; remove it, or write # as %%23")
	case strings.ContainsFunc(u.RawQuery, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, invalid("the query of the URL contains a space or a non-ASCII character; percent-encode it, such as %%20 for a space")
	}
	if err := CheckQuery(u.RawQuery); err != nil {
		return nil, err
	}
	if _, _, err := splitAddress(Address(u)); err != nil {
		return nil, invalid("the host or port of the URL is invalid; write an international name in Punycode")
	}
	return u, nil
}

// Address returns the HOST:PORT of a URL from ParseURL.
func Address(u *url.URL) string {
	port := "80"
	if u.Scheme == "https" {
		port = "443"
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
}

// WithSuffix appends the value of a secret, such as "/path?query" or "?query", to a URL from ParseEndpoint. Whoever can
// change the secret cannot change the host, or leave the URL's path.
func WithSuffix(u *url.URL, suffix string) (*url.URL, error) {
	base, query, _ := strings.Cut(u.String(), "?")
	if strings.HasPrefix(suffix, "/") {
		base = strings.TrimSuffix(base, "/")
	}
	full, err := url.Parse(base + suffix)
	if err != nil || strings.IndexAny(suffix, "/?") != 0 || strings.Contains(suffix, "#") ||
		strings.ContainsFunc(suffix, unicode.IsSpace) || strings.Contains(full.Path+"/", "/../") {
		return nil, invalid(`the secret with the URL's suffix must begin with "/" or "?", and contain no space, "#" or "/../"`)
	}
	if query != "" {
		full.RawQuery = strings.TrimSuffix(query+"&"+full.RawQuery, "&")
	}
	return full, nil
}
