package authn

import (
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/quota"
)

const (
	// failureInterval is the time in which a limit regains one failed login.
	failureInterval = 2 * time.Second
	// sweepEvery is the interval at which attempts forgets the keys that have recovered.
	sweepEvery = 10 * time.Second
	// failingLifetime is how long a client counts as failing after its last failed or refused login.
	failingLifetime = 10 * time.Minute
	// maxFailing bounds the failing clients of all keys together.
	maxFailing = 10_000
)

var (
	sharedRate  = quota.Rate{PerSecond: 1 / failureInterval.Seconds(), Burst: 10}
	reserveRate = quota.Rate{PerSecond: sharedRate.PerSecond, Burst: 30}
)

// attempts limits failed logins by key. The clients of a user are addresses, and the clients of an address are users.
// Clients that retry quickly take every failure of a shared limit, so each key has three:
//
//   - a shared limit for all its clients;
//   - a reserve for clients that are not failing;
//   - turns, which divide the rate equally among its failing clients.
//
// The zero value is ready and safe for concurrent use.
type attempts struct {
	mu      sync.Mutex // guards the fields below
	limits  map[string]*limit
	failing int // clients in all limits
	swept   time.Time
}

type limit struct {
	shared, reserve quota.Bucket
	failing         map[string]failingClient
}

type failingClient struct{ failed, seen time.Time }

// anyClient has only the shared limit.
const anyClient = ""

// check returns THROTTLING_QUOTA_EXCEEDED if a login of a client must not be evaluated now.
func (a *attempts) check(key, client string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	a.sweepLocked(now)
	l := a.limits[key]
	if l == nil {
		return nil
	}
	wait := l.shared.Wait(now, sharedRate)
	if c, failing := l.failing[client]; failing {
		turn := c.failed.Add(time.Duration(len(l.failing)) * failureInterval)
		if wait = min(wait, turn.Sub(now)); wait > 0 {
			l.failing[client] = failingClient{c.failed, now}
		}
	} else if a.admitsLocked(client) {
		wait = min(wait, l.reserve.Wait(now, reserveRate))
	}
	if wait <= 0 {
		return nil
	}
	return errcode.New(errcode.ThrottlingQuotaExceeded, "too many failed logins; check the credentials and retry later").
		With("retry_after_ms", wait.Milliseconds()+1)
}

// fail counts a failed login that check has allowed.
func (a *attempts) fail(key, client string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if a.limits == nil {
		a.limits = map[string]*limit{}
	}
	l := a.limits[key]
	if l == nil {
		l = &limit{failing: map[string]failingClient{}}
		a.limits[key] = l
	}
	_, failing := l.failing[client]
	switch {
	case l.shared.Wait(now, sharedRate) == 0:
		l.shared.Charge(now, sharedRate, 1)
	case !failing:
		l.reserve.Charge(now, reserveRate, 1)
	}
	if !failing && !a.admitsLocked(client) {
		return
	}
	if !failing {
		a.failing++
	}
	l.failing[client] = failingClient{now, now}
}

// admitsLocked reports whether a client can be remembered as failing.
func (a *attempts) admitsLocked(client string) bool {
	return client != anyClient && a.failing < maxFailing
}

func (a *attempts) sweepLocked(now time.Time) {
	if now.Sub(a.swept) <= sweepEvery {
		return
	}
	a.swept, a.failing = now, 0
	maps.DeleteFunc(a.limits, func(_ string, l *limit) bool {
		maps.DeleteFunc(l.failing, func(_ string, c failingClient) bool { return now.Sub(c.seen) > failingLifetime })
		a.failing += len(l.failing)
		return len(l.failing) == 0 && l.shared.Full(now, sharedRate) && l.reserve.Full(now, reserveRate)
	})
}
