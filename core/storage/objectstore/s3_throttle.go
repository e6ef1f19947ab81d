package objectstore

import (
	"net/http"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/guard/outbound"
)

// maxRetryAfter bounds the pause that a store can request.
const maxRetryAfter = time.Minute

// throttledTransport delays all requests until the time that a Retry-After header has named. The library ignores the
// header. A pause is not progress, so Store.Timeout can end it.
type throttledTransport struct {
	inner http.RoundTripper

	mu      sync.Mutex // covers retryAt
	retryAt time.Time
}

// extend makes the pause last at least d, and returns its remainder.
func (t *throttledTransport) extend(d time.Duration) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if until := time.Now().Add(d); until.After(t.retryAt) {
		t.retryAt = until
	}
	return time.Until(t.retryAt)
}

func (t *throttledTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if pause := t.extend(0); pause > 0 {
		select {
		case <-time.After(pause):
		case <-request.Context().Done(): // the inner transport closes the body and returns the error
		}
	}
	response, err := t.inner.RoundTrip(request)
	if err == nil && (response.StatusCode == http.StatusTooManyRequests || response.StatusCode >= http.StatusInternalServerError) {
		pause, _ := outbound.RetryAfter(response.Header, time.Now())
		t.extend(min(pause, maxRetryAfter))
	}
	return response, err
}
