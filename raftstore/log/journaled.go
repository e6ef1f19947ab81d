package log

import (
	"errors"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/raftstore/internal/journal"
)

// journaled is the part of a log's active segment whose durability depends on the journal. A segment is synced before it
// is sealed, cut or closed, so no other segment has such a part. Log.mu covers commit and end.
type journaled struct {
	log    *Log
	dir    string          // the log's name in the journal
	commit *journal.Commit // of the latest append
	end    int64           // of that append; 0 once a sync of the segment has covered it
}

// addLocked offers the frames that were just written to the journal. It requires that everything before them is durable,
// which includes the segment's activation.
func (j *journaled) addLocked() {
	l := j.log
	st, s := &l.staging, l.active
	if l.o.Journal == nil || l.unsynced != nil || st.start != l.durable {
		return
	}
	place := journal.Place{Dir: j.dir, Sequence: s.sequence, Salt: s.salt, Generation: s.cut.generation, Pos: uint32(st.start)}
	if c := l.o.Journal.add(j, place, st.bufs[:st.frameBufs], st.pending.size-st.start); c != nil {
		j.commit, j.end = c, st.pending.size
	}
}

// covering returns the commit that makes a segment durable up to tail, or nil.
func (j *journaled) covering(s *segment, tail *segmentTail) *journal.Commit {
	if s != j.log.active || j.end != tail.size {
		return nil
	}
	return j.commit
}

// await reports whether a commit exists and has become durable. It needs no lock.
func (j *journaled) await(c *journal.Commit) bool {
	if c == nil {
		return false
	}
	o, start := &j.log.o, time.Now()
	o.Journal.syncs.Add(1)
	defer o.Journal.syncs.Add(-1)
	if c.Wait() != nil {
		return false
	}
	if o.Observer != nil {
		o.Observer.Synced(time.Since(start))
	}
	return true
}

// noteSynced records a sync of the segment itself.
func (j *journaled) noteSynced(s *segment, tail *segmentTail) {
	if s == j.log.active && tail.size >= j.end {
		j.end = 0
	}
}

// Flush implements journal.Source. Appends continue during its sync.
func (j *journaled) Flush() error {
	err := j.sync()
	if errors.Is(err, ErrClosed) {
		return j.log.o.Journal.catchUp(j.dir)
	}
	return err
}

func (j *journaled) sync() error {
	l := j.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if j.end == 0 {
		return nil
	}
	if err := l.usableLocked(); err != nil {
		return err
	}
	s, tail := l.active, l.active.tail.Load()
	file, err := s.acquire()
	if err != nil {
		return err
	}
	l.maintenance.tasks.Add(1) // Close must not meet the reference
	defer l.maintenance.tasks.Done()
	l.mu.Unlock()
	err = l.syncFile(file)
	s.release()
	l.mu.Lock()
	if err != nil {
		return l.fail(fmt.Errorf("sync %s: %w", s.name, err))
	}
	j.noteSynced(s, tail)
	return nil
}

// closeLocked leaves the bytes that lack a sync to the journal. It first ends a pending commit: written after the next
// Open, that could contradict the entries which then take those positions.
func (j *journaled) closeLocked() {
	if j.commit != nil {
		_ = j.commit.Wait()
	}
	if j.end != 0 {
		j.log.o.Journal.leaveBehind(j.dir)
	}
}
