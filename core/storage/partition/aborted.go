package partition

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
)

const (
	// From crowdedAborted aborted transactions on, a compacted partition ignores its dirty ratio and seals its active
	// segment after crowdedCompactWithin, so that it does not reach maxAborted.
	crowdedAborted       = maxAborted / 2
	crowdedCompactWithin = time.Minute

	recoverReadBytes = 1 << 20
)

// compactedEnd returns the offset before which the log is compacted or deleted, and so has no aborted records.
func compactedEnd(l *log.Log) int64 {
	_, _, offset := l.Base()
	return offset
}

func (m *machine) abortedCount() int {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return m.state.abortedCount
}

// forgetCompacted drops the aborted transactions whose records compaction has removed. Replicas compact independently,
// so their lists differ. Each list covers all aborted records in the replica's own log.
func (m *machine) forgetCompacted() {
	end := compactedEnd(m.log)
	if end == 0 || m.abortedCount() == 0 {
		return
	}
	m.stateMu.Lock()
	defer m.stateMu.Unlock()
	m.state.forgetAborted(end)
}

// recoverAborted completes the state of a snapshot from a leader whose log is compacted up to base. Usually the
// leader's segments replace the local log. A follower that has the entry at base keeps its log, including aborted
// records that the leader has forgotten. Their transactions are recovered from the current state and the log.
func (m *machine) recoverAborted(restored *state, base int64) error {
	if base <= compactedEnd(m.log) {
		return nil
	}
	own := newState()
	m.stateMu.RLock()
	own.next, own.open = m.state.next, maps.Clone(m.state.open)
	for id, all := range m.state.aborted {
		own.aborted[id] = slices.Clip(all)
	}
	m.stateMu.RUnlock()
	if err := replayTransactions(m.log, own, min(base, m.log.EndOffset())); err != nil {
		return fmt.Errorf("recover the aborted transactions of %s: %w", m.name, err)
	}
	for id, all := range own.aborted {
		missing, known := abortedFrom(all, restored.logStart), restored.aborted[id]
		if len(known) > 0 {
			missing = missing[:len(missing)-len(abortedFrom(missing, known[0].marker))]
		}
		if len(missing) > 0 {
			restored.aborted[id] = slices.Concat(missing, known)
			restored.abortedCount += len(missing)
		}
	}
	return nil
}

// replayTransactions applies the transactional batches from s.next up to end.
func replayTransactions(l *log.Log, s *state, end int64) (err error) {
	var data []byte
	for {
		if s.next = max(s.next, l.StartOffset(), compactedEnd(l)); s.next >= end {
			return nil
		}
		data, err = l.Read(data[:0], s.next, end, recoverReadBytes)
		if errors.Is(err, log.ErrOffsetOutOfRange) && s.next < l.StartOffset() {
			continue
		}
		if err != nil || len(data) == 0 {
			return err
		}
		for b, err := range record.All(data) {
			if err == nil && b.IsTransactional() {
				err = s.applyTransactional(b, b.BaseOffset())
			}
			if err != nil {
				return err
			}
			s.next = b.NextOffset()
		}
	}
}
