package httpapi

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// A client that opened a connection in advance would take a response for that of its first request.
func TestUnusedConnectionIsClosedWithoutAResponse(t *testing.T) {
	t.Parallel()
	ts := serveTLS(t, Options{HeaderTimeout: 300 * time.Millisecond}, true)
	config := ts.trust.Clone()
	config.ServerName = "127.0.0.1"
	for name, open := range map[string]func() net.Conn{
		"plaintext":    func() net.Conn { return ts.dial() },
		"no handshake": func() net.Conn { return ts.socket() },
		"TLS":          func() net.Conn { return tls.Client(ts.socket(), config) }, // the read begins with the handshake
	} {
		if got, err := io.ReadAll(open()); len(got) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
