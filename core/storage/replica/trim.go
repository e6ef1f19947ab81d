package replica

import (
	"math"
	"sync"
	"sync/atomic"
)

// replay keeps the entries in the log that Raft reads a second time. When a replica takes the snapshot of a base
// that it is past, Raft goes on from the base: it reads the entries after it, and panics if they are gone.
// Snapshots of the replica's own may be newer, so that its owner would drop them:
//
//	Raft                                    the owner
//	the log holds the base: the snapshot
//	is held
//	the state machine keeps its state       drops what its oldest snapshot includes
//	reads the entry after the base
type replay struct {
	// mu is held while entries are dropped, and while a base is looked for in the log. It covers installing, and
	// changes of from.
	mu         sync.Mutex
	from       atomic.Uint64 // the base; 0 if there is nothing to read again
	installing bool          // the state machine has not restored the snapshot yet
}

// Trim calls drop, which removes entries from the log's start, none after limit.
func (r *Replica) Trim(drop func(limit uint64) error) error {
	r.replay.mu.Lock()
	defer r.replay.mu.Unlock()
	if from := r.replay.from.Load(); from > 0 {
		return drop(from)
	}
	return drop(math.MaxUint64)
}

// hold keeps what follows a base, if the log holds that.
func (p *replay) hold(l RecordLog, b base) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	holds, err := b.in(l)
	if holds {
		p.from.Store(b.index)
		p.installing = true
	}
	return holds, err
}

// installed says that the snapshot was restored, or given up.
func (p *replay) installed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.installing = false
}

// passed says that the state machine has seen every entry that its state includes. Raft has read them by then.
func (p *replay) passed() {
	if p.from.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.installing {
		p.from.Store(0)
	}
}
