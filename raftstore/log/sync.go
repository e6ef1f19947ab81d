package log

import (
	"fmt"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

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
func (l *Log) Sync() error {
	l.syncing.Lock()
	defer l.syncing.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	end := l.state.Load().tail().lastIndex
	for {
		if err := l.usableLocked(); err != nil {
			return err
		}
		s := l.unsynced
		if s == nil {
			s = l.active
		}
		if l.behindLocked() == 0 || l.durableIndex.Load() >= end {
			return nil
		}
		tail := s.tail.Load()
		file, err := s.acquire()
		if err != nil {
			return err
		}
		commit := l.journaled.covering(s, tail)
		l.mu.Unlock()
		direct := !l.journaled.await(commit)
		if direct {
			err = l.syncFile(file)
		}
		s.release()
		l.mu.Lock()
		if err == nil && l.Failed() == nil {
			if direct {
				l.journaled.noteSynced(s, tail)
			}
			err = l.noteSyncedLocked(s, tail)
		}
		if err != nil {
			return l.fail(fmt.Errorf("sync %s: %w", s.name, err))
		}
	}
}

// behindLocked returns how many bytes that readers see lack a sync.
func (l *Log) behindLocked() int64 {
	if l.active == nil {
		return 0
	}
	return l.unsyncedLen + max(0, l.active.tail.Load().size-l.durable)
}

// noteSyncedLocked notes that a segment is durable up to a tail that it had, unless more is known by now or the
// segment has left the log. The segment before it is durable: syncs go from the oldest segment to the newest, so that
// what is durable is always a beginning of the log, and the durable position in a frame speaks for all before it.
func (l *Log) noteSyncedLocked(s *segment, tail *segmentTail) error {
	switch {
	case s == l.active && tail.size > l.durable:
		l.durable = tail.size
	case s == l.unsynced && s.tail.Load().size-tail.size < l.unsyncedLen:
		l.unsyncedLen = s.tail.Load().size - tail.size
	default:
		return nil
	}
	l.noteDurableLocked(tail.lastIndex, tail.nextOffset)
	if s == l.unsynced && l.unsyncedLen == 0 {
		return l.settleLocked()
	}
	return nil
}

// settleLocked ends the time in which the segment before the active one was not durable. The active segment's
// activation says so from now on: with its next sync, which is early enough, as until then Open reads both segments.
func (l *Log) settleLocked() error {
	l.forgetUnsyncedLocked()
	return l.active.settle(l.file)
}

func (l *Log) forgetUnsyncedLocked() {
	if l.unsynced != nil {
		l.unsynced.release()
		l.unsynced, l.unsyncedLen = nil, 0
	}
}

// settle writes the activation anew, for a segment that follows a durable one.
func (s *segment) settle(f vfs.File) error {
	a := s.segmentActivation
	a.unsynced = false
	_, err := f.WriteAt(a.encode(s.seed), activationPos)
	return err
}

// syncLocked makes everything that was written durable in the segments themselves.
func (l *Log) syncLocked() error {
	if err := l.syncSealedLocked(); err != nil {
		return err
	}
	tail := l.writtenLocked()
	if l.durable >= tail.size && l.journaled.end == 0 {
		return nil
	}
	if err := l.syncFile(l.file); err != nil {
		return fmt.Errorf("sync %s: %w", l.active.name, err)
	}
	l.durable, l.journaled.end = tail.size, 0
	return nil
}

// syncSealedLocked makes all that precedes the active segment durable.
func (l *Log) syncSealedLocked() error {
	s := l.unsynced
	if s == nil {
		return nil
	}
	file, err := s.acquire()
	if err != nil {
		return err
	}
	defer s.release()
	if err := l.syncFile(file); err != nil {
		return fmt.Errorf("sync %s: %w", s.name, err)
	}
	return l.noteSyncedLocked(s, s.tail.Load())
}

// syncFile runs one sync at a time, and none after a failure. Linux reports a write error to only one sync, so a roll or
// an append that syncs beside Sync, or before Sync has stopped the log, would count lost entries as durable.
func (l *Log) syncFile(f vfs.File) error {
	err := <-l.syncResult
	defer func() { l.syncResult <- err }()
	if err != nil {
		return err
	}
	if j := l.o.Journal; j != nil {
		j.syncs.Add(1)
		defer j.syncs.Add(-1)
	}
	start := time.Now()
	err = f.SyncData()
	if l.o.Observer != nil {
		l.o.Observer.Synced(time.Since(start))
	}
	return err
}
