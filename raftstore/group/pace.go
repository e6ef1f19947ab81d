package group

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// paceMemory is how long a measurement influences the election timeout.
	paceMemory = time.Minute
	// slowStep is the duration from which a write counts as slow. A faster election is cheap to repeat.
	slowStep = 50 * time.Millisecond
	// slowestStep bounds a measurement, so that one long stall does not delay later elections for minutes.
	slowestStep = 5 * time.Second
)

// pace measures the steps of an election. The candidate and then each voter make a term and a vote durable. On slow
// disks these four writes outlast a fixed timeout, and each candidacy would undo the previous one.
type pace struct {
	base time.Duration // the configured election timeout

	mu      sync.Mutex // covers the fields below
	writing int        // writes to the stable store that are in progress
	began   time.Time  // of the newest
	write   step       // the last of them
	vote    step       // the last request for a vote that was granted
}

type step struct {
	took  time.Duration
	ended time.Time
}

func stepSince(began time.Time) step { return step{min(time.Since(began), slowestStep), time.Now()} }

func (s step) recent() time.Duration {
	if time.Since(s.ended) > paceMemory {
		return 0
	}
	return s.took
}

// timeWrite measures a write of the term or the vote.
func (p *pace) timeWrite(write func() error) error {
	p.mu.Lock()
	began := time.Now()
	p.writing, p.began = p.writing+1, began
	p.mu.Unlock()
	err := write()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writing--
	p.write = stepSince(began)
	return err
}

func (p *pace) granted(asked time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.vote = stepSince(asked)
}

// replyLocked estimates how long another server takes to store a term and a vote.
func (p *pace) replyLocked() time.Duration { return max(2*p.write.recent(), p.vote.recent()) }

// electing reports whether a slow election in which this server has stored a term or a vote may still succeed.
func (p *pace) electing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.writing > 0 {
		return time.Since(p.began) > slowStep || p.write.recent() > slowStep
	}
	return p.replyLocked() > 2*slowStep && time.Since(p.write.ended) < p.replyLocked()*3/2
}

// adapt gives Raft an election timeout that fits two elections. It does not block.
func (p *pace) adapt(r *raft.Raft) {
	if r == nil {
		return // it is starting
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	config := r.ReloadableConfig()
	if timeout := max(p.base, 2*(2*p.write.recent()+p.replyLocked())); timeout != config.ElectionTimeout {
		config.ElectionTimeout = timeout
		_ = r.ReloadConfig(config) // valid, since it is no shorter than the configured timeout
	}
}

// pacedStable is a stable store whose writes adjust the election timeout.
type pacedStable struct {
	raft.StableStore
	peers *peers
}

// SetUint64 implements raft.StableStore.
func (s pacedStable) SetUint64(key []byte, val uint64) error {
	if string(key) != currentTermKey { // the term of a vote is written with its candidate
		return s.StableStore.SetUint64(key, val)
	}
	defer s.peers.pace.adapt(s.peers.raft.Load())
	return s.peers.pace.timeWrite(func() error { return s.StableStore.SetUint64(key, val) })
}

// Set implements raft.StableStore.
func (s pacedStable) Set(key, val []byte) error {
	return s.peers.pace.timeWrite(func() error { return s.StableStore.Set(key, val) })
}
