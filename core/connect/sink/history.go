package sink

import (
	"sync"
	"time"
)

// History records how the last session of each partition has ended on this broker, and when the last request began. It
// outlasts a pause or a change of the sink. It is safe for concurrent use, and the zero value is empty.
type History struct {
	pacer pacer // shared with redeliveries

	mu      sync.Mutex // guards endings
	endings map[int32]ending
}

type ending struct {
	leaderEpoch int32
	saved       bool // the position
	doubt       doubt
	halt        error
}

// doubt is the Record.InDoubt of the records before an offset.
type doubt struct {
	end int64
	at  time.Time
}

// inheritDoubt assumes that any record was in flight, unless the sink is new or the previous session has ended on this broker.
func (s *session) inheritDoubt() doubt {
	last := s.History.swap(s.number, ending{})
	if s.saved.Plan == "" || last.saved && last.leaderEpoch == s.source.LeaderEpoch() {
		return last.doubt
	}
	return doubt{s.source.Bounds().HighWatermark, time.Now()}
}

// remainingDoubt must follow the end of all jobs.
func (s *session) remainingDoubt() doubt {
	d := s.inherited
	s.window.mu.Lock()
	defer s.window.mu.Unlock()
	for e := range s.window.pending.entries {
		if !e.InDoubt.IsZero() {
			d.end = max(d.end, e.Offset+1)
		}
		if e.InDoubt.After(d.at) {
			d.at = e.InDoubt
		}
	}
	return d
}

// swap stores the ending of a partition, and returns the previous one.
func (h *History) swap(partition int32, e ending) (old ending) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.endings == nil {
		h.endings = map[int32]ending{}
	}
	old, h.endings[partition] = h.endings[partition], e
	return old
}

// SetHalt records the error with which a partition halts the sink, for a Delivery without a Runner.
func (h *History) SetHalt(partition int32, halt error) { h.swap(partition, ending{halt: halt}) }

// Halt returns the error with which a partition has halted the sink, or nil.
func (h *History) Halt(partition int32) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.endings[partition].halt
}
