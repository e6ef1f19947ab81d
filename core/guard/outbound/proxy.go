package outbound

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// parseProxy returns nil for an empty text. Its error does not quote the text.
func parseProxy(text string) (*url.URL, error) {
	if text == "" {
		return nil, nil
	}
	u, err := url.Parse(text)
	if err == nil {
		_, _, err = splitAddress(Address(u))
	}
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || len(u.Path) > 1 || strings.ContainsAny(text, "?#") {
		return nil, errors.New("the URL is invalid; write http[s]://[USER:PASSWORD@]HOST[:PORT], and percent-encode the password")
	}
	return u, nil
}

// tunnel connects to an address through a proxy. Unless the operator lets the proxy resolve names, the address is a
// checked one: the proxy's lookup would bypass the allow list.
func (d *Dialer) tunnel(ctx context.Context, proxy *url.URL, address string) (net.Conn, error) {
	raw, err := d.dial(ctx, "tcp", Address(proxy))
	if err != nil {
		return nil, fmt.Errorf("connect to the proxy: %w; check --outbound-proxy", err)
	}
	conn := raw
	if proxy.Scheme == "https" {
		conn = tls.Client(raw, &tls.Config{MinVersion: tls.VersionTLS12, ServerName: proxy.Hostname()})
	}
	abandon := func() { _ = raw.Close() }
	stop := context.AfterFunc(ctx, abandon)
	err = requestTunnel(conn, proxy.User, address)
	if !stop() {
		err = ErrNoResponse
	}
	if err != nil {
		abandon()
		return nil, fmt.Errorf("connect to %s through the proxy %s: %w", address, proxy.Host, err)
	}
	return conn, nil
}

// requestTunnel can discard its buffer, because the client speaks first in HTTP, TLS and the Kafka protocol.
func requestTunnel(conn net.Conn, user *url.Userinfo, address string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{"User-Agent": {"wasmill"}}}
	password, _ := user.Password()
	if user != nil {
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxResponseHeaderBytes)), request) //nolint:bodyclose // it is the tunnel
	secrets := Secrets{"password": password, "header": request.Header.Get("Proxy-Authorization")}
	switch {
	case err != nil:
		return secrets.ScrubError(err)
	case response.StatusCode/100 == 2:
		return nil
	}
	remedy := "check the destination and the proxy's rules (rules for host names need --outbound-proxy-dns)"
	if response.StatusCode == http.StatusProxyAuthRequired {
		remedy = "check the user and password in --outbound-proxy"
	}
	status := fmt.Sprintf("%d %s", response.StatusCode, http.StatusText(response.StatusCode))
	if response.ContentLength > 0 { // a proxy may never end another body
		if body, err := io.ReadAll(response.Body); err == nil {
			status += " (" + secrets.Excerpt(body, maxReasonBytes) + ")"
		}
	}
	return fmt.Errorf("it responded with %s; %s", status, remedy)
}
