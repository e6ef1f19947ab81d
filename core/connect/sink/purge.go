package sink

import (
	"context"
	"sort"
	"time"
)

func (s *session) deleted(e *entry) bool { return e.Offset < s.source.Bounds().LogStart }

// dropDeleted skips the records that are no longer in the log, and returns the others.
func (j *job) dropDeleted(batch []*entry) []*entry {
	start := j.source.Bounds().LogStart
	n := sort.Search(len(batch), func(i int) bool { return batch[i].Offset >= start })
	if n > 0 {
		j.finish(batch[:n], skipped)
	}
	return batch[n:]
}

// watchStalled counts a stalled request until it ends, and cancels it when its first record is deleted. The destination's
// client would otherwise keep sending that record.
func (s *session) watchStalled(request context.Context, first *entry, cancel func()) {
	s.stalled.Add(1)
	defer s.stalled.Add(-1)
	for !s.deleted(first) {
		select {
		case <-time.After(followEvery):
		case <-request.Done():
			return
		}
	}
	cancel()
}

// followLogStart ends all pauses if pending records were deleted, so that their jobs skip them now.
func (s *session) followLogStart() {
	start := s.source.Bounds().LogStart
	if start > s.logStart && s.window.contains(func(e *entry) bool { return e.Offset < start }) {
		s.Logger.Warn("retention or a purge deleted records that a sink was delivering", "partition", s.number, "log_start_offset", start)
		s.gate.recovered.notify()
		s.health.resumed.notify()
	}
	s.logStart = start
}
