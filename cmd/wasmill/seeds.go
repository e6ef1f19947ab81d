package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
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
func answerJoining(ln *net.TCPListener, directory string) (stop func()) {
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			_ = conn.SetDeadline(time.Now().Add(probeTimeout / 2)) // fails on a closed connection, as the read then does
			if r, err := http.ReadRequest(bufio.NewReader(io.LimitReader(conn, 64<<10))); err == nil && r.Body.Close() == nil {
				fmt.Fprintf(conn, "HTTP/1.1 503 Service Unavailable\r\n%s: %s\r\nConnection: close\r\n\r\n"+
					"this broker has not joined its cluster yet", joiningHeader, directory)
			}
			_ = conn.Close() // the client asks again
		}
	})
	return func() { // a listener that refuses deadlines is closed, which the server reports
		_ = ln.SetDeadline(time.Now())
		accepting.Wait()
		_ = ln.SetDeadline(time.Time{})
	}
}

// probe finds out who is at an address: a broker without a cluster, with its directory, or a member of one, or nobody. A member
// that is starting, or hangs, accepts the connection and does not answer.
func probe(ctx context.Context, seed string) (joining string, member bool) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	if !strings.Contains(seed, "://") {
		seed = "http://" + seed
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, seed+"/healthz", nil)
	if err != nil {
		return "", false
	}
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return "", connected.Load() && ctx.Err() != nil
	}
	defer answer.Body.Close()
	return answer.Header.Get(joiningHeader), answer.StatusCode == http.StatusOK
}

// mayFound reports whether this broker is the first in --join, under whatever name, and none of the others has a cluster. A single
// name that leads here is not enough: it may stand for all brokers in turn.
func (j *joiner) mayFound(ctx context.Context) bool {
	first := j.first
	for n, seed := range j.seeds {
		joining, member := probe(ctx, seed)
		first = first || n == 0 && len(j.seeds) > 1 && joining == j.spec.Directory
		if member || !first {
			return false
		}
	}
	return first
}
