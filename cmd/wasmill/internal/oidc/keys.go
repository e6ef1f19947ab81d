package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"golang.org/x/time/rate"
)

const (
	refreshAfter = 5 * time.Minute // bounds the use of a withdrawn key while the provider is reachable
	expireAfter  = 24 * time.Hour  // bounds it while the provider is not
	fetchEvery   = 5 * time.Second // the sustained limit on fetches, whatever tokens arrive
	fetchBurst   = 3
	fetchTimeout = 5 * time.Second
	maxResponse  = 1 << 20
)

// keySet is the result of the fetches so far.
type keySet struct {
	keys    []jose.JSONWebKey
	fetched time.Time // of keys; zero before the first success
	failed  time.Time // of the last fetch; zero if it succeeded
}

// keyCache fetches the provider's keys on demand. go-oidc's RemoteKeySet is not used: it fetches for every invalid
// token, and never expires a key.
type keyCache struct {
	issuer   string
	client   *http.Client
	logger   *slog.Logger
	limiter  *rate.Limiter
	lifetime context.Context
	fetches  sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	set      keySet
	fetching chan struct{} // closed when the running fetch ends; nil without one
}

func (c *keyCache) cached() keySet {
	c.mu.Lock()
	defer c.mu.Unlock()
	set := c.set
	if time.Since(set.fetched) > expireAfter {
		set.keys = nil
	}
	return set
}

// current returns the keys, after a refresh if they are old. It does not wait for a provider that has just failed.
func (c *keyCache) current(ctx context.Context) (set keySet, refreshed bool) {
	switch set = c.cached(); {
	case time.Since(set.fetched) < refreshAfter:
		return set, false
	case len(set.keys) > 0 && time.Since(set.failed) < refreshAfter:
		c.startFetch()
		return set, false
	}
	return c.refresh(ctx), true
}

// refresh returns the keys after a fetch, or the cached ones if the rate limit allows none. If ctx ends first, it
// returns a failure without keys.
func (c *keyCache) refresh(ctx context.Context) keySet {
	if done := c.startFetch(); done != nil {
		select {
		case <-done:
		case <-ctx.Done():
			return keySet{failed: time.Now()}
		}
	}
	return c.cached()
}

// startFetch returns a channel that closes when the running or a new fetch ends, or nil if none may start.
func (c *keyCache) startFetch() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fetching == nil && c.lifetime.Err() == nil && c.limiter.Allow() {
		c.fetching = make(chan struct{})
		c.fetches.Go(func() { c.finishFetch(c.fetch()) })
	}
	return c.fetching
}

func (c *keyCache) finishFetch(keys []jose.JSONWebKey, err error) {
	if err != nil && c.lifetime.Err() == nil {
		c.logger.Warn("cannot fetch the identity provider's keys", "issuer", c.issuer, "error", fmt.Sprintf("%.500v", err))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.set = keySet{keys: keys, fetched: time.Now()}
	} else {
		c.set.failed = time.Now()
	}
	close(c.fetching)
	c.fetching = nil
}

// fetch runs discovery each time, because the address of the keys can change.
func (c *keyCache) fetch() ([]jose.JSONWebKey, error) {
	ctx, cancel := context.WithTimeout(gooidc.ClientContext(c.lifetime, c.client), fetchTimeout)
	defer cancel()
	provider, err := gooidc.NewProvider(ctx, c.issuer)
	if err != nil {
		return nil, fmt.Errorf("discovery: %w", err)
	}
	var discovered struct {
		URL string `json:"jwks_uri"`
	}
	if err := provider.Claims(&discovered); err != nil {
		return nil, fmt.Errorf("discovery: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, discovered.URL, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Cache-Control", "no-cache")
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&set); err != nil || resp.StatusCode != http.StatusOK || set.Keys == nil {
		return nil, errors.Join(fmt.Errorf("%s responded with %s and no key set", discovered.URL, resp.Status), err)
	}
	var keys []jose.JSONWebKey
	for _, text := range set.Keys {
		// Keys of unknown types are skipped, as RFC 7517 recommends.
		var key jose.JSONWebKey
		if key.UnmarshalJSON(text) == nil && key.IsPublic() && (key.Use == "" || key.Use == "sig") {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// boundedTransport limits the size of responses, and keeps an https issuer from naming or redirecting to http.
type boundedTransport struct {
	next   http.RoundTripper
	issuer string
}

func (t boundedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" && !strings.HasPrefix(t.issuer, "http://") {
		return nil, errors.New("the provider must use https")
	}
	resp, err := t.next.RoundTrip(req)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponse)
	}
	return resp, err
}
