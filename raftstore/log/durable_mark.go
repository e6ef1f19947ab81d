package log

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"time"
)

const (
	markPos   = 2560
	markSize  = 20
	markMagic = 0x4c425244 // "DRBL"
)

// durableMark records in a segment's header how far the segment is durable. Each frame proves that for the frames before
// it. The mark proves it for the last ones, whose damage would otherwise look like a torn write. The replica would drop
// them, and could then help to elect a leader that lacks acknowledged entries.
type durableMark struct {
	generation uint32 // of the segment's latest cut; a later cut makes the mark obsolete
	pos        int64
}

func (m durableMark) encode(seed uint32) []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(make([]byte, 0, markSize), markMagic)
	b = le.AppendUint32(b, m.generation)
	b = le.AppendUint64(b, uint64(m.pos))
	return le.AppendUint32(b, crc32.Update(seed, castagnoli, b))
}

// markedDurable returns the position up to which the segment's mark proves it durable, or 0 if no mark applies.
func (s *segment) markedDurable(f io.ReaderAt) (int64, error) {
	le := binary.LittleEndian
	b := make([]byte, markSize)
	if err := readFull(f, b, markPos); err != nil {
		return 0, fmt.Errorf("read %s: %w", s.name, err)
	}
	m := durableMark{generation: le.Uint32(b[4:]), pos: int64(le.Uint64(b[8:]))}
	if string(m.encode(s.seed)) != string(b) || m.generation < s.cut.generation {
		return 0, nil
	}
	return m.pos, nil
}

// marker writes the active segment's durableMark when appends pause. It never syncs: the mark survives a process crash
// at once, and a power loss after the next sync or the kernel's writeback. head.mu covers all fields.
type marker struct {
	head    *head
	durable *int64        // syncer.durable
	after   time.Duration // see Options.MarkAfter

	timer   *time.Timer
	pending bool // the timer is running
	busy    bool // the durable position has moved since the timer was started
}

// scheduleLocked is called when the durable position has moved.
func (m *marker) scheduleLocked() {
	switch {
	case m.after == 0:
	case m.pending:
		m.busy = true
	case m.timer == nil:
		m.pending, m.timer = true, time.AfterFunc(m.after, m.expire)
	default:
		m.pending = true
		m.timer.Reset(m.after)
	}
}

func (m *marker) expire() {
	m.head.mu.Lock()
	defer m.head.mu.Unlock()
	if m.pending && m.busy {
		m.busy = false
		m.timer.Reset(m.after)
		return
	}
	m.flushLocked()
}

// flushLocked writes the mark if one is pending.
func (m *marker) flushLocked() {
	if !m.pending {
		return
	}
	m.timer.Stop()
	m.pending, m.busy = false, false
	if s := m.head.active; s != nil && m.head.usableLocked() == nil && *m.durable > segmentHeaderSize {
		// No entry depends on the mark, and the next append reports a disk that fails.
		_, _ = m.head.file.WriteAt(durableMark{s.cut.generation, *m.durable}.encode(s.seed), markPos)
	}
}
