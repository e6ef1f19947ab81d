package tier

import (
	"sync"
	"time"
)

// readErrorAge is how long a partition reports a read that failed and was not repeated.
const readErrorAge = 5 * time.Minute

// health is a partition's latest trouble with the store.
type health struct {
	mu           sync.Mutex // covers the fields below; a leaf lock
	task         error      // of the task's last round
	takeOvers    int64      // Store.takeOvers when that round began
	read         error
	readKey      cacheKey
	readAt       time.Time
	garbageSince time.Time
}

// GarbageSince returns since when the leader has known or suspected objects that have left the manifest but not the store. It
// returns the zero time if there are none, and on a follower.
func (h *health) GarbageSince() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.garbageSince
}

func (h *health) noteGarbage(remains bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !remains {
		h.garbageSince = time.Time{}
	} else if h.garbageSince.IsZero() {
		h.garbageSince = time.Now()
	}
}

// Problem returns why the partition's uploads, deletions or recent reads have failed, or nil.
func (r *Remote) Problem() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.task != nil && r.takeOvers == r.store.takeOvers.Load():
		return r.task
	case time.Since(r.readAt) > readErrorAge:
		return nil
	}
	return r.read
}

// noteTask records the result of a round, and reports whether it is a new error.
func (h *health) noteTask(err error, takeOvers int64) (isNew bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	isNew, h.task, h.takeOvers = err != nil && h.task == nil, err, takeOvers
	return isNew
}

// noteRead records the result of a download, and reports whether it is a new error.
func (h *health) noteRead(key cacheKey, err error) (isNew bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil && key != h.readKey {
		return false
	}
	isNew = err != nil && (h.read == nil || key != h.readKey && time.Since(h.readAt) > failureAge)
	h.read, h.readKey, h.readAt = err, key, time.Now()
	return isNew
}
