package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/valyala/fasthttp"
)

const (
	// probeAfter is how long a call waits for its response before its broker is probed, and probeEvery how often after that.
	probeAfter, probeEvery = 750 * time.Millisecond, 2 * time.Second
	// probeTimeout is how long a broker may ignore a probe. Brokers serve /readyz ahead of other requests.
	probeTimeout = 4 * time.Second
)

var errFrozen = errors.New("the broker has stopped responding, also to /readyz")

// watchdog tells a slow call from a broker that is frozen or cut off from its cluster, long before the call times out. It
// is safe for concurrent use.
type watchdog struct {
	servers *servers
	server  *server

	mu     sync.Mutex // held during a probe, so that waiting calls share it; guards the fields below
	probed time.Time
	frozen bool
}

// watch interrupts c if the broker freezes before stop is called. stop reports whether it did.
func (w *watchdog) watch(c *conn) (stop func() (frozen bool)) {
	if w == nil || !w.servers.hasAlternative.Load() {
		return func() bool { return false }
	}
	var mu sync.Mutex // guards the three below
	var stopped, interrupted bool
	var timer *time.Timer
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(probeAfter, func() {
		frozen := w.probe()
		mu.Lock()
		defer mu.Unlock()
		switch {
		case stopped:
		case frozen:
			interrupted = true
			_ = c.SetDeadline(time.Unix(1, 0)) // it fails only on a closed connection
		default:
			timer.Reset(probeEvery)
		}
	})
	return func() bool {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
		return interrupted
	}
}

// probe reports whether the broker is frozen. It directs later calls elsewhere if the broker is frozen or not ready.
func (w *watchdog) probe() (frozen bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.probed) < probeAfter {
		return w.frozen
	}
	var req fasthttp.Request
	var resp fasthttp.Response
	r := get("probe", "/readyz")
	r.fill(&req, w.server, w.servers.o.UserAgent, nil)
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	start, pool := time.Now(), w.server.pool
	_, err := pool.roundTrip(ctx, &req, &resp, readBufferBytes, nil)
	w.probed = time.Now()
	// A probe that overran its timeout by far shows that this process was stopped, not the broker.
	w.frozen = isTimeout(err) && !pool.respondedSince(start) && w.probed.Sub(start) < probeTimeout*3/2
	if w.frozen || err == nil && resp.StatusCode() == fasthttp.StatusServiceUnavailable {
		w.servers.failed(w.server)
	}
	return w.frozen
}
