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

func abortedCount(p *Partition) int {
	p.stateMu.RLock()
	defer p.stateMu.RUnlock()
	return p.state.abortedCount
}

// forgetCompacted drops the aborted transactions whose records compaction has removed. Replicas compact independently,
// so their lists differ. Each list covers all aborted records in the replica's own log.
func forgetCompacted(p *Partition, allowed func() bool) {
	end := compactedEnd(p.log)
	if end == 0 || abortedCount(p) == 0 || allowed == nil || !allowed() {
		return
	}
	p.stateMu.Lock()
	defer p.stateMu.Unlock()
	p.state.forgetAborted(end)
}

// recoverAborted completes the state of a snapshot from a leader whose log is compacted up to base. Usually the
// leader's segments replace the local log. A follower that has the entry at base keeps its log, including aborted
// records that the leader has forgotten. Their transactions are recovered from the current state and the log.
func recoverAborted(p *Partition, restored *state, base int64) error {
	if base <= compactedEnd(p.log) {
		return nil
	}
	own := newState()
	p.stateMu.RLock()
	own.next, own.open = p.state.next, maps.Clone(p.state.open)
	for id, all := range p.state.aborted {
		own.aborted[id] = slices.Clip(all)
	}
	p.stateMu.RUnlock()
	if err := replayTransactions(p.log, own, min(base, p.log.EndOffset())); err != nil {
		return fmt.Errorf("recover the aborted transactions of %s: %w", p.name, err)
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
