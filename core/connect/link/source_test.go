package link

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/outbound"
)

func dialer(t *testing.T, allow ...string) *outbound.Dialer {
	d, err := outbound.NewDialer(allow)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func wantError(t *testing.T, err error, code errcode.Code, says string) {
	t.Helper()
	if !errcode.Is(err, code) || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want %v with %q", err, code, says)
	}
}

// describeAt asks a server that sends the same bytes on every connection, and then nothing.
func describeAt(ctx context.Context, t *testing.T, d *outbound.Dialer, response string) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				_, _ = io.WriteString(conn, response)
				_, _ = io.Copy(io.Discard, conn)
			}()
		}
	}()
	s, err := newSource(api.KafkaConnection{Brokers: []string{listener.Addr().String()}}, d, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.client.Close()
	_, err = s.describe(ctx, nil)
	return err
}

func TestUnusableSources(t *testing.T) {
	allowed := dialer(t, "127.0.0.1")
	wantError(t, describeAt(t.Context(), t, dialer(t), ""), errcode.OutboundNotAllowed, "--allow-outbound")
	wantError(t, describeAt(t.Context(), t, allowed, "\x7f\x00\x00\x00"), errcode.RemoteFailed, "limit")
	wantError(t, describeAt(t.Context(), t, allowed, "HTTP/1.1 400 Bad Request\r\n\r\n"), errcode.RemoteFailed, "check its address")
	soon, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	began := time.Now()
	wantError(t, describeAt(soon, t, allowed, ""), errcode.RemoteFailed, "check its address")
	if took := time.Since(began); took >= fetchTimeout {
		t.Errorf("a silent source holds a canceled request, or Close, for %v", took)
	}
}

func TestUnusableRegistries(t *testing.T) {
	for says, handler := range map[string]http.HandlerFunc{
		"bytes of schemas": func(w http.ResponseWriter, _ *http.Request) {
			for chunk, err := make([]byte, 64<<10), error(nil); err == nil; {
				_, err = w.Write(chunk)
			}
		},
		"status 302": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/elsewhere", http.StatusFound) },
		"status 200": func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") },
		"status 404": http.NotFound, // a wrong URL must not pass for a registry without schemas
	} {
		server := httptest.NewServer(handler)
		client, err := outbound.NewRegistry(dialer(t, "127.0.0.1"), &api.SchemaRegistry{URL: server.URL}, nil)
		if err != nil {
			t.Fatal(err)
		}
		r := remoteRegistry{client}
		_, err = r.list(t.Context(), true, nil)
		wantError(t, err, errcode.RemoteFailed, says)
		err = r.verify(t.Context(), nil)
		wantError(t, err, errcode.RemoteFailed, says)
		server.Close()
	}
}
