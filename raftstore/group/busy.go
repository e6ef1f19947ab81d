package group

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// busyBytes is the largest append after which a leader delays the commit index. Followers keep it in memory meanwhile.
const busyBytes = 64 << 10

// tempo tracks whether a leader can expect further entries, which carry the commit index. Safe for concurrent use.
type tempo struct {
	busy time.Duration // Timing.Busy

	mu           sync.Mutex // covers the fields below; a leaf
	last, before time.Time  // when entries were applied
	large        bool       // the last append was above busyBytes
}

func (t *tempo) noteStored(entries []*raft.Log) {
	size := 0
	for _, e := range entries {
		size += payloadBytes(e)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.large = size > busyBytes
}

func (t *tempo) noteApplied() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last, t.before = time.Now(), t.last
}

// patience returns how long the next entry is still worth waiting for. It may be negative.
func (t *tempo) patience() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.large || t.last.Sub(t.before) >= t.busy {
		return 0
	}
	return t.busy - time.Since(t.last)
}
