package log

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record"
)

// Headers of frames, and payloads smaller than copyBelow bytes, are copied into one buffer; larger payloads
// are written from where they are. A buffer larger than keepStaging bytes is not kept.
const (
	copyBelow   = 1 << 10
	keepStaging = 1 << 20
)

// staging is what one StoreLogs prepares. Its memory is used again by the next. head.mu covers it.
type staging struct {
	headers []frameHeader
	arena   []byte
	copied  int      // bytes of arena that bufs has already
	bufs    [][]byte // of one write: pieces of the arena, and payloads

	start     int64 // position of the write
	frameBufs int   // how many of bufs hold frames; padding may follow
}

func (s *staging) reset() {
	clear(s.bufs)
	s.bufs, s.copied = s.bufs[:0], 0
	s.arena = s.arena[:0]
	if cap(s.arena) > keepStaging {
		s.arena = nil
	}
}

// add stages a payload's bytes.
func (s *staging) add(payload []byte) {
	if len(payload) < copyBelow {
		s.arena = append(s.arena, payload...)
		return
	}
	s.flush()
	s.bufs = append(s.bufs, payload)
}

// flush adds the arena's new bytes to bufs. They stay valid when the arena grows later: append then copies
// them to another array, and nothing changes the old one.
func (s *staging) flush() {
	if len(s.arena) > s.copied {
		s.bufs = append(s.bufs, s.arena[s.copied:])
		s.copied = len(s.arena)
	}
}

// appender writes entries to the active segment and rolls to the next segment.
type appender struct {
	head        *head
	list        *segmentList
	allocator   *allocator
	syncer      *syncer
	maintenance *maintenance
	cache       *SegmentCache
	recent      *recentHeads
	journal     *Journal               // may be nil
	observer    Observer               // may be nil
	onRoll      func(lastIndex uint64) // may be nil

	staging staging // under head.mu
}

// StoreLog implements raft.LogStore.
func (a *appender) StoreLog(entry *raft.Log) error { return a.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. It patches base offset and leader epoch of the record batches of
// every LogCommand in place, then writes all entries, and makes them durable under FlushFsync. The
// entries' bytes must not change before it returns, and are not kept. After ErrDiskFull, ErrGap and
// ErrMalformedEntry the log is as before; ErrFailed means that it failed now or earlier.
func (a *appender) StoreLogs(entries []*raft.Log) error {
	_, err := a.store(entries, false)
	return err
}

// StoreUnsynced is StoreLogs that leaves the sync to the caller, who must call Sync if one is owed: under FlushFsync. The
// entries can be read before that.
func (a *appender) StoreUnsynced(entries []*raft.Log) (owed bool, err error) {
	return a.store(entries, true)
}

func (a *appender) store(entries []*raft.Log, deferSync bool) (owed bool, err error) {
	if len(entries) == 0 {
		return false, nil
	}
	a.head.mu.Lock()
	owed = a.syncer.flush == FlushFsync
	sealed, err := a.storeLocked(entries, owed, deferSync)
	a.staging.reset()
	a.maintenance.timeSyncLocked()
	due := a.maintenance.dueLocked()
	a.head.mu.Unlock()
	if sealed != nil && a.onRoll != nil {
		a.onRoll(sealed.tail.Load().lastIndex)
	}
	if due {
		a.maintenance.start()
	}
	return owed, err
}

// storeLocked appends the entries to the active segment and, from the first one that does not fit there,
// to the next, and returns the segment that it sealed thereby, if any. There is at most one roll: space for
// all frames is made before the first write, so that a full disk changes nothing.
//
// Readers see an entry when publishLocked stores the tail that includes it: after the sync, if there is one,
// so that nothing is read that a power loss may take back. A failed write or sync leaves it open which bytes
// are on disk: the log fails, and readers never see those entries.
func (a *appender) storeLocked(entries []*raft.Log, owed, deferSync bool) (sealed *segment, err error) {
	if err := a.head.usableLocked(); err != nil {
		return nil, err
	}
	total, err := a.planLocked(entries)
	if err != nil {
		return nil, err
	}
	defer a.allocator.noteRoomLocked()
	if err := a.allocator.ensureLocked(total); err != nil {
		return nil, fmt.Errorf("append raft index %d: %w", entries[0].Index, err)
	}

	headers := a.staging.headers
	if a.head.active != nil {
		n, err := a.appendLocked(headers, entries)
		if err != nil {
			return nil, a.head.fail(err)
		}
		headers, entries = headers[n:], entries[n:]
	}
	if len(headers) > 0 {
		sealed = a.head.active
		if err := a.rollLocked(); err != nil {
			return nil, a.head.fail(err)
		}
		if _, err := a.appendLocked(headers, entries); err != nil {
			return sealed, a.head.fail(err)
		}
	}
	if owed {
		a.syncer.offerLocked(&a.staging)
	}
	if owed && !deferSync {
		if err := a.syncer.syncWrittenLocked(); err != nil {
			return sealed, a.head.fail(err)
		}
	}
	a.publishLocked()
	a.list.removedLast.Store(0)
	if a.observer != nil {
		a.observer.Appended(len(a.staging.headers), total)
	}
	return sealed, nil
}

// planLocked makes the headers of the frames, assigns offsets, and returns the total size of the frames.
func (a *appender) planLocked(entries []*raft.Log) (int64, error) {
	tail := a.list.state.Load().tail()
	index, term, offset := tail.lastIndex, tail.lastTerm, tail.nextOffset
	a.staging.headers = a.staging.headers[:0]
	var total int64
	for _, e := range entries {
		h := frameHeader{
			kind: e.Type, dataLen: uint32(len(e.Data)), extLen: uint32(len(e.Extensions)),
			index: e.Index, term: e.Term, baseOffset: offset, nextOffset: offset,
			maxTimestamp: noTimestamp, appendedAt: appendedAtNanos(e.AppendedAt),
		}
		switch {
		case e.Index != index+1:
			return 0, fmt.Errorf("%w: raft index %d after %d", ErrGap, e.Index, index)
		case e.Type > raft.LogConfiguration:
			return 0, fmt.Errorf("%w: raft index %d is of type %d", ErrMalformedEntry, e.Index, e.Type)
		case e.Term < term:
			return 0, fmt.Errorf("%w: raft index %d has term %d after term %d", ErrMalformedEntry, e.Index, e.Term, term)
		case int64(len(e.Data))+int64(len(e.Extensions)) > maxFramePayload:
			return 0, fmt.Errorf("%w: raft index %d has %d bytes", ErrMalformedEntry, e.Index, len(e.Data)+len(e.Extensions))
		}
		if e.Type == raft.LogCommand {
			if err := assignOffsets(&h, e.Data); err != nil {
				return 0, fmt.Errorf("%w: raft index %d: %w", ErrMalformedEntry, e.Index, err)
			}
		}
		a.staging.headers = append(a.staging.headers, h)
		index, term, offset = e.Index, e.Term, h.nextOffset
		total += h.size()
	}
	return total, nil
}

// assignOffsets patches base offset and leader epoch of a command's batches and completes its header.
func assignOffsets(h *frameHeader, data []byte) error {
	for len(data) > 0 {
		b, rest, err := record.Split(data)
		if err != nil {
			return err
		}
		if b.LastOffsetDelta() < 0 {
			return fmt.Errorf("batch with a last offset delta of %d", b.LastOffsetDelta())
		}
		b.SetBaseOffset(h.nextOffset)
		b.SetLeaderEpoch(int32(uint32(h.term)))
		h.nextOffset = b.NextOffset()
		h.maxTimestamp = max(h.maxTimestamp, b.MaxTimestamp())
		data = rest
	}
	return nil
}

// appendLocked writes as many of the frames as fit into the active segment, in one write, and returns
// their number. Readers do not see them before publishLocked.
//
// Each header says how many bytes of the segment were durable before this write. That is what tells a torn
// tail from damage later: see scan.search.
func (a *appender) appendLocked(headers []frameHeader, entries []*raft.Log) (int, error) {
	s, st := a.head.active, &a.staging
	tail := new(segmentTail)
	*tail = *s.tail.Load()
	st.reset()
	start, n := tail.size, 0
	for i := range headers {
		h := &headers[i]
		if tail.size+h.size() > s.capacity {
			break
		}
		h.durable, h.generation = uint32(a.syncer.durable), s.cut.generation
		h.payloadCRC = payloadSum(s.seed, entries[i].Extensions, entries[i].Data)
		st.arena = h.append(st.arena, s.seed)
		st.add(entries[i].Extensions)
		st.add(entries[i].Data)
		st.arena = append(st.arena, make([]byte, h.size()-frameHeaderSize-h.payloadLen())...)
		// The new tail may share its array with the published one, whose length hides the new entries.
		tail.index = s.appendIndex(tail.index, tail.size, h, tail.maxTimestamp)
		tail.size += h.size()
		tail.lastIndex, tail.lastTerm, tail.nextOffset = h.index, h.term, h.nextOffset
		tail.maxTimestamp = max(tail.maxTimestamp, h.maxTimestamp)
		a.recent.add(s, h)
		n++
	}
	if n == 0 {
		return 0, nil
	}
	st.flush()
	st.start, st.frameBufs = start, len(st.bufs)
	if after := a.head.padding.after(start, tail.size, s.capacity, a.journal.isCrowded()); len(after) > 0 {
		st.bufs = append(st.bufs, after)
	}
	before := s.verified.beforeWrite(a.head.file, tail.size-start)
	if _, err := a.head.file.WritevAt(st.bufs, start); err != nil {
		return 0, fmt.Errorf("write %s at %d: %w", s.name, start, err)
	}
	s.verified.afterWrite(a.head.file, before, headers[0].baseOffset, tail.nextOffset)
	a.head.pending = tail
	return n, nil
}

// publishLocked shows readers the frames that were written.
func (a *appender) publishLocked() {
	tail := a.head.writtenLocked()
	a.head.pending = nil
	a.head.active.tail.Store(tail)
	a.syncer.publishedLocked(tail)
}
