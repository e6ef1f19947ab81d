package log

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// syncer makes appended entries durable and tracks how far the log is durable.
type syncer struct {
	head    *head
	list    *segmentList
	flusher flusher

	// syncing is held by Sync, above head.mu, so that callers that arrive during one sync share the next.
	syncing sync.Mutex
	// durableIndex is the last raft index that a sync covered, and durableOffset the offset after it. Written under
	// head.mu, by noteDurableLocked.
	durableIndex  atomic.Uint64
	durableOffset atomic.Int64

	// head.mu covers the fields below.
	flush       FlushMode
	durable     int64    // end of the active segment's bytes that a sync covered
	unsynced    *segment // sealed before the active one, and not durable to its end yet; see rollLocked
	unsyncedLen int64    // of unsynced, how many bytes lack a sync
	journaled   journaled
	marker      marker
}

// DurableIndex returns the last raft index that a sync covered. Under FlushFsync it is the last one of StoreLogs.
func (sy *syncer) DurableIndex() uint64 { return sy.durableIndex.Load() }

// DurableOffset returns the offset after the last record that a sync covered: no power loss takes a record below
// it. Under FlushFsync it is the log end offset. Under FlushRelaxed, and after StoreUnsynced, it lags;
// Sync raises it to what the log end
// offset was at the call.
func (sy *syncer) DurableOffset() int64 { return sy.durableOffset.Load() }

// noteDurableLocked notes that everything up to an entry, which the offset follows, is durable.
func (sy *syncer) noteDurableLocked(index uint64, offset int64) {
	sy.durableIndex.Store(index)
	sy.durableOffset.Store(offset)
	sy.marker.scheduleLocked()
}

// SetFlush changes the flush mode. A change to FlushFsync makes everything durable first.
func (sy *syncer) SetFlush(m FlushMode) error {
	sy.head.mu.Lock()
	sy.flush = m
	sy.head.mu.Unlock()
	if m == FlushFsync {
		return sy.Sync()
	}
	return nil
}

// Sync makes everything durable for which StoreLogs returned before the call.
//
// mu is not held during a sync itself, so that appends go on. What may happen to the segment s meanwhile:
//
//   - An append adds frames behind tail. The sync may cover them or not: they are not counted.
//   - A roll seals s, and has synced all of it or leaves the rest to the next round.
//   - A truncation or Reset replaces s by another *segment, even where the file stays the same, and sets what is
//     durable itself. What the sync covered may have left the log, and nothing is noted.
//   - The log fails, perhaps in a roll that has sealed s and has no other segment to go on with. Nothing is noted.
//
// The file stays open in all of them, as acquire took a reference.
func (sy *syncer) Sync() error {
	sy.syncing.Lock()
	defer sy.syncing.Unlock()
	sy.head.mu.Lock()
	defer sy.head.mu.Unlock()
	end := sy.list.state.Load().tail().lastIndex
	for {
		if err := sy.head.usableLocked(); err != nil {
			return err
		}
		s := sy.unsynced
		if s == nil {
			s = sy.head.active
		}
		if sy.behindLocked() == 0 || sy.durableIndex.Load() >= end {
			return nil
		}
		tail := s.tail.Load()
		file, err := s.acquire()
		if err != nil {
			return err
		}
		commit := sy.journaled.covering(s, tail)
		sy.head.mu.Unlock()
		direct := !sy.flusher.await(commit)
		if direct {
			err = sy.flusher.syncFile(file)
		}
		s.release()
		sy.head.mu.Lock()
		if err == nil && sy.head.Failed() == nil {
			if direct {
				sy.journaled.noteSynced(s, tail)
			}
			err = sy.noteSyncedLocked(s, tail)
		}
		if err != nil {
			return sy.head.fail(fmt.Errorf("sync %s: %w", s.name, err))
		}
	}
}

// behindLocked returns how many bytes that readers see lack a sync.
func (sy *syncer) behindLocked() int64 {
	if sy.head.active == nil {
		return 0
	}
	return sy.unsyncedLen + max(0, sy.head.active.tail.Load().size-sy.durable)
}

// noteSyncedLocked notes that a segment is durable up to a tail that it had, unless more is known by now or the
// segment has left the log. The segment before it is durable: syncs go from the oldest segment to the newest, so that
// what is durable is always a beginning of the log, and the durable position in a frame speaks for all before it.
func (sy *syncer) noteSyncedLocked(s *segment, tail *segmentTail) error {
	switch {
	case s == sy.head.active && tail.size > sy.durable:
		sy.durable = tail.size
	case s == sy.unsynced && s.tail.Load().size-tail.size < sy.unsyncedLen:
		sy.unsyncedLen = s.tail.Load().size - tail.size
	default:
		return nil
	}
	sy.noteDurableLocked(tail.lastIndex, tail.nextOffset)
	if s == sy.unsynced && sy.unsyncedLen == 0 {
		return sy.settleLocked()
	}
	return nil
}

// settleLocked ends the time in which the segment before the active one was not durable. The active segment's
// activation says so from now on: with its next sync, which is early enough, as until then Open reads both segments.
func (sy *syncer) settleLocked() error {
	sy.forgetUnsyncedLocked()
	return sy.head.active.settle(sy.head.file)
}

func (sy *syncer) forgetUnsyncedLocked() {
	if sy.unsynced != nil {
		sy.unsynced.release()
		sy.unsynced, sy.unsyncedLen = nil, 0
	}
}

// settle writes the activation anew, for a segment that follows a durable one.
func (s *segment) settle(f vfs.File) error {
	a := s.segmentActivation
	a.unsynced = false
	_, err := f.WriteAt(a.encode(s.seed), activationPos)
	return err
}

// offerLocked offers the frames that were just written to the journal. It requires that everything before them is durable,
// which includes the segment's activation.
func (sy *syncer) offerLocked(st *staging) {
	if sy.unsynced == nil && st.start == sy.durable {
		sy.journaled.addLocked(st)
	}
}

// syncWrittenLocked makes everything that was written durable, through the journal if the journal has the last append.
func (sy *syncer) syncWrittenLocked() error {
	if tail := sy.head.writtenLocked(); sy.flusher.await(sy.journaled.covering(sy.head.active, tail)) {
		sy.durable = tail.size
		return nil
	}
	return sy.syncLocked()
}

// syncBeforeRollLocked makes durable what must be before the active segment is sealed: see rollLocked.
func (sy *syncer) syncBeforeRollLocked() error {
	if sy.flush == FlushRelaxed && sy.journaled.end == 0 {
		return sy.syncSealedLocked()
	}
	return sy.syncLocked()
}

// sealedLocked takes over the log's reference to the segment that was just sealed, and ends it once the segment is durable.
func (sy *syncer) sealedLocked(s *segment, tail *segmentTail) {
	if sy.durable < tail.size {
		sy.unsynced, sy.unsyncedLen = s, tail.size-sy.durable
	} else {
		s.release()
	}
}

// activatedLocked notes that another segment is the active one, and how many of its bytes are durable.
func (sy *syncer) activatedLocked(durable int64) { sy.durable = durable }

// publishedLocked advances the durable index to a tail that readers now see, if a sync has covered the tail.
func (sy *syncer) publishedLocked(tail *segmentTail) {
	if sy.durable >= tail.size {
		sy.noteDurableLocked(tail.lastIndex, tail.nextOffset)
	}
}

// clearLocked forgets the segments of a log that was reset.
func (sy *syncer) clearLocked() {
	sy.durable, sy.journaled.end = 0, 0
	sy.forgetUnsyncedLocked()
}

// syncLocked makes everything that was written durable in the segments themselves.
func (sy *syncer) syncLocked() error {
	if err := sy.syncSealedLocked(); err != nil {
		return err
	}
	tail := sy.head.writtenLocked()
	if sy.durable >= tail.size && sy.journaled.end == 0 {
		return nil
	}
	if err := sy.flusher.syncFile(sy.head.file); err != nil {
		return fmt.Errorf("sync %s: %w", sy.head.active.name, err)
	}
	sy.durable, sy.journaled.end = tail.size, 0
	return nil
}

// syncSealedLocked makes all that precedes the active segment durable.
func (sy *syncer) syncSealedLocked() error {
	s := sy.unsynced
	if s == nil {
		return nil
	}
	file, err := s.acquire()
	if err != nil {
		return err
	}
	defer s.release()
	if err := sy.flusher.syncFile(file); err != nil {
		return fmt.Errorf("sync %s: %w", s.name, err)
	}
	return sy.noteSyncedLocked(s, s.tail.Load())
}
