package main

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const (
	// joiningHeader has the identity of the data directory of a broker that has no cluster yet.
	joiningHeader = "Wasmill-Joining"
	// callerPresence is how long a broker counts as present after it asked to join.
	callerPresence = 3 * joinAgain
)

// lobby answers on the HTTP port while the broker waits for other brokers. Its responses contain no secret.
type lobby struct {
	header, value string      // tell other brokers what this one waits for
	reason        string      // tells clients
	ready         atomic.Bool // see joiner.started

	mu      sync.Mutex           // covers callers
	callers map[caller]time.Time // when each last asked to join
}

// caller is a broker that has asked to join.
type caller struct {
	directory string
	member    bool // of a cluster
}

// open serves ln until stop is called, which leaves the listener open. secured is nil if the port has no TLS.
func (l *lobby) open(ln *net.TCPListener, secured *tls.Config) (stop func()) {
	l.callers = map[caller]time.Time{}
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			accepting.Go(func() { l.answer(conn, secured) })
		}
	})
	return func() { // a listener that refuses deadlines is closed, which the server reports
		_ = ln.SetDeadline(time.Now())
		accepting.Wait()
		_ = ln.SetDeadline(time.Time{})
	}
}

// tlsHandshake is the first byte that a TLS client sends.
const tlsHandshake = 0x16

// answer responds to one request, over TLS if the client starts a handshake.
func (l *lobby) answer(conn net.Conn, secured *tls.Config) {
	_ = conn.SetDeadline(time.Now().Add(probeTimeout)) // fails on a closed connection, as the read then does
	in := bufio.NewReader(io.LimitReader(conn, 64<<10))
	if first, err := in.Peek(1); err == nil && first[0] == tlsHandshake && secured != nil {
		conn = tls.Server(bufferedConn{conn, in}, secured)
		in = bufio.NewReader(conn)
	}
	defer conn.Close()
	r, err := http.ReadRequest(in)
	if err != nil {
		return
	}
	var spec client.BrokerSpec
	if r.URL.Path == "/v1/brokers" && json.NewDecoder(r.Body).Decode(&spec) == nil && spec.Directory != "" {
		l.note(caller{spec.Directory, spec.ClusterID != ""})
	}
	status, kind := http.StatusServiceUnavailable, errcode.ProblemContentType
	body := (&errcode.Error{Code: errcode.ShuttingDown, Detail: l.reason}).Problem()
	if r.URL.Path == "/healthz" || r.URL.Path == "/readyz" && l.ready.Load() {
		status, kind, body = http.StatusOK, "text/plain", []byte(l.reason)
	}
	if r.Body.Close() == nil {
		fmt.Fprintf(conn, "HTTP/1.1 %d %s\r\n%s: %s\r\nContent-Type: %s\r\nConnection: close\r\n\r\n%s",
			status, http.StatusText(status), l.header, l.value, kind, body)
	}
}

func (l *lobby) note(c caller) {
	const most = 1024
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.callers) < most {
		l.callers[c] = time.Now()
	}
}

// present returns the brokers that have asked to join recently.
func (l *lobby) present() map[caller]time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.callers, func(_ caller, at time.Time) bool { return time.Since(at) > callerPresence })
	return maps.Clone(l.callers)
}

// bufferedConn reads a connection through a buffer.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.in.Read(p) }
