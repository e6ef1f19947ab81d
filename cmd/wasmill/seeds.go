package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// With the same --join list on all machines, the first of the list founds the cluster. It must not do so beside one that exists,
// as after the loss of its disk. So a broker without a cluster says that on its HTTP port, and whoever else is there counts as a
// member.

const (
	// joiningHeader has the identity of the data directory of a broker that has no cluster yet.
	joiningHeader = "Wasmill-Joining"
	probeTimeout  = 2 * time.Second
)

// answerJoining answers all requests with 503 and joiningHeader until stop is called, which leaves the listener open.
// secured is nil if the port has no TLS.
func answerJoining(ln *net.TCPListener, directory string, secured *tls.Config) (stop func()) {
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			accepting.Go(func() { sayJoining(conn, directory, secured) })
		}
	})
	return func() { // a listener that refuses deadlines is closed, which the server reports
		_ = ln.SetDeadline(time.Now())
		accepting.Wait()
		_ = ln.SetDeadline(time.Time{})
	}
}

// sayJoining responds to one request, over TLS if the client starts a handshake. The response has no secret.
func sayJoining(conn net.Conn, directory string, secured *tls.Config) {
	const recordTypeHandshake = 0x16
	_ = conn.SetDeadline(time.Now().Add(probeTimeout)) // fails on a closed connection, as the read then does
	in := bufio.NewReader(io.LimitReader(conn, 64<<10))
	if first, err := in.Peek(1); err == nil && first[0] == recordTypeHandshake && secured != nil {
		conn = tls.Server(bufferedConn{conn, in}, secured)
		in = bufio.NewReader(conn)
	}
	if r, err := http.ReadRequest(in); err == nil && r.Body.Close() == nil {
		fmt.Fprintf(conn, "HTTP/1.1 503 Service Unavailable\r\n%s: %s\r\nConnection: close\r\n\r\n"+
			"this broker has not joined its cluster yet", joiningHeader, directory)
	}
	_ = conn.Close() // the client asks again
}

// bufferedConn reads a connection through a buffer.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// probe finds out who is at an address: a broker without a cluster, with its directory, or a member of one, or nobody. A member
// that is starting, or hangs, accepts the connection and does not answer. One whose TLS settings differ counts as a member too.
func (j *joiner) probe(ctx context.Context, seed string) (joining string, member bool) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{ConnectDone: func(_, _ string, err error) {
		connected.CompareAndSwap(false, err == nil)
	}})
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, seed+"/healthz", nil)
	if err != nil {
		return "", false
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: j.security.joinTLS(), TLSHandshakeTimeout: probeTimeout}
	answer, err := transport.RoundTrip(r)
	if err != nil {
		hungUp := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) // as a proxy without a broker does
		return "", connected.Load() && (ctx.Err() != nil || r.URL.Scheme == "https" && !hungUp)
	}
	defer answer.Body.Close()
	// A TLS port refuses plaintext with 400.
	return answer.Header.Get(joiningHeader), answer.StatusCode == http.StatusOK || answer.StatusCode == http.StatusBadRequest
}

// mayFound reports whether this broker is the first in --join, under whatever name, and none of the others has a cluster. A single
// name that leads here is not enough: it may stand for all brokers in turn.
func (j *joiner) mayFound(ctx context.Context) bool {
	first := j.first
	for n, seed := range j.seeds {
		joining, member := j.probe(ctx, seed)
		first = first || n == 0 && len(j.seeds) > 1 && joining == j.spec.Directory
		if member || !first {
			return false
		}
	}
	return first
}
