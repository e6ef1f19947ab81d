package supervise

import (
	"errors"
	"slices"
	"sync"
	"time"
)

// Halt is a failure that no retry can overcome. Only a user can resolve it.
type Halt struct{ Err error }

func (h *Halt) Error() string { return h.Err.Error() }
func (h *Halt) Unwrap() error { return h.Err }

// IsHalt reports whether err is or wraps a *Halt.
func IsHalt(err error) bool {
	_, ok := errors.AsType[*Halt](err)
	return ok
}

// Failures lists the activities of a task that are failing. It is safe for concurrent use. The zero value is empty.
type Failures struct {
	mu   sync.Mutex // guards list and the errors in it
	list []*Activity
}

// Oldest returns the latest error of the activity that has been failing longest, or nil.
func (f *Failures) Oldest() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.list) == 0 {
		return nil
	}
	return f.list[0].err
}

// Activity is work that is retried until it succeeds. It has one owner, who must call Clear in the end.
type Activity struct {
	Retry
	failures *Failures
	err      error
}

// NewActivity returns an activity that is not failing. firstPause is the argument of NewRetry.
func (f *Failures) NewActivity(firstPause time.Duration) *Activity {
	return &Activity{Retry: NewRetry(firstPause), failures: f}
}

// Fail makes an error visible until the next call of Fail or Clear.
func (a *Activity) Fail(err error) {
	a.failures.mu.Lock()
	defer a.failures.mu.Unlock()
	if a.err == nil {
		a.failures.list = append(a.failures.list, a)
	}
	a.err = err
}

// Failing reports whether the activity has a visible error.
func (a *Activity) Failing() bool { return a.err != nil }

// Clear removes the visible error and resets the delay. Without a visible error, it does neither.
func (a *Activity) Clear() {
	if !a.Failing() {
		return
	}
	a.failures.mu.Lock()
	defer a.failures.mu.Unlock()
	a.failures.list = slices.DeleteFunc(a.failures.list, func(other *Activity) bool { return other == a })
	a.err = nil
	a.Reset()
}
