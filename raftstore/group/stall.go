package group

import (
	"errors"
	"sync/atomic"
	"time"
)

// stall knows when the log of a group has stopped answering.
//
// Raft sends heartbeats whatever the disk does. So a leader would lead on that can store nothing. A server says nothing to the
// others of a group while its log takes longer than a follower waits for its leader: then they elect one that works.
type stall struct {
	limit time.Duration
	begun time.Time
	since atomic.Int64 // when the log was given the entries that it has not stored yet, ns after begun; 0 for none
}

// stallPause is between two looks at a log that does not answer.
const stallPause = 100 * time.Millisecond

var errStalled = errors.New("the log of this server is unresponsive; check the disk")

func newStall(limit time.Duration) *stall { return &stall{limit: limit, begun: time.Now()} }

// storing says that the log is given entries, and stored that it has them, or has refused them.
func (s *stall) storing() { s.since.Store(int64(time.Since(s.begun)) + 1) }
func (s *stall) stored()  { s.since.Store(0) }

// lasts reports whether this server must be silent.
func (s *stall) lasts() bool {
	since := s.since.Load()
	return since > 0 && time.Since(s.begun)-time.Duration(since) > s.limit
}

// wait returns when this server may speak. Raft's end waits for the log too.
func (s *stall) wait() {
	for s.lasts() {
		time.Sleep(stallPause)
	}
}
