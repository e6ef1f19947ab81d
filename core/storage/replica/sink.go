package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// sink takes a snapshot that a leader sends, or one that this replica has taken: then own is called before
// anything is written.
//
// What is sent must begin with a baseHeader; it is refused before anything happens if it does not. What then
// happens is decided by the log:
//
//   - It holds the base's entry: it agrees with the leader's up to there, and entries after it may be
//     acknowledged. It stays as it is, nothing is written to disk, and only the state machine is restored.
//   - It does not: Close makes the snapshot durable, and then empties the log, which begins anew at the base. A
//     crash between the two leaves a snapshot with a base that the log does not hold, which reconcile finds.
//
// Records before the base, which are for readers only, go to the log in the second case, and nowhere in the first.
type sink struct {
	file raft.SnapshotSink
	s    *snapshots
	meta raft.SnapshotMeta

	own       bool
	head      []byte // what has come of the header
	header    baseHeader
	held      *heldSnapshot  // the log stays; instead of file
	compacted int64          // bytes of records before the base that are to come
	records   io.WriteCloser // takes them, if the log does not stay
	ended     bool
	err       error // of Close, or why it was cancelled
}

var (
	// errPast refuses a snapshot of a base that lies before this log's, or in place of which the log has
	// another entry that was applied. A leader in its right mind sends neither.
	errPast      = errors.New("this replica is past the snapshot")
	errCancelled = errors.New("snapshot was cancelled")
)

// takenHere is called for a snapshot of this replica.
func (k *sink) takenHere() { k.own = true }

// ID implements raft.SnapshotSink.
func (k *sink) ID() string {
	if k.held != nil {
		return heldID
	}
	return k.file.ID()
}

// Write implements io.Writer.
func (k *sink) Write(p []byte) (int, error) {
	n := 0
	for !k.own && n < len(p) && k.headMissing() > 0 {
		more := min(len(p)-n, k.headMissing())
		k.head = append(k.head, p[n:n+more]...)
		if n += more; k.headMissing() > 0 {
			continue
		}
		if err := k.begin(); err != nil {
			return 0, fmt.Errorf("install snapshot %d: %w", k.meta.Index, err)
		}
	}
	for n < len(p) {
		part := p[n:]
		if k.compacted > 0 {
			part = part[:min(int64(len(part)), k.compacted)]
		}
		m, err := k.target().Write(part)
		if n += m; err != nil {
			return n, err
		}
		k.compacted -= min(k.compacted, int64(m))
	}
	return n, nil
}

// headMissing is how many bytes are still to come of the header, and of the size of the records that follow it if it says
// that there are any.
func (k *sink) headMissing() int {
	if len(k.head) >= baseHeaderSize && k.head[len(baseMagic)] == baseCompacted {
		return baseHeaderSize + 8 - len(k.head)
	}
	return max(0, baseHeaderSize-len(k.head))
}

func (k *sink) target() io.Writer {
	switch {
	case k.compacted > 0 && k.held != nil:
		return io.Discard
	case k.compacted > 0:
		return k.records
	case k.held != nil:
		return &k.held.data
	}
	return k.file
}

// begin decides what becomes of a snapshot whose header is complete. It and Close run on Raft's main goroutine:
// the log does not change in between.
func (k *sink) begin() (err error) {
	if k.header, err = decodeBaseHeader(k.head); err != nil {
		return err
	}
	if b := k.header.base; b.index != k.meta.Index || b.term != k.meta.Term {
		return fmt.Errorf("%w: it is sent as %d of term %d, and says %d of term %d", errBaseHeader, k.meta.Index, k.meta.Term, b.index, b.term)
	}
	holds, err := k.s.r.replay.hold(k.s.log, k.header.base)
	if err != nil {
		return err
	}
	if holds {
		k.held = &heldSnapshot{meta: k.meta}
	} else if applied := k.s.r.applied.Load(); k.header.index <= max(applied, baseOf(k.s.log).index) {
		return fmt.Errorf("%w: its log begins after %d, and %d is applied", errPast, baseOf(k.s.log).index, applied)
	}
	if _, err := k.target().Write(k.head[:baseHeaderSize]); err != nil || !k.header.compacted {
		return err
	}
	if k.compacted = int64(binary.LittleEndian.Uint64(k.head[baseHeaderSize:])); k.compacted <= 0 {
		return fmt.Errorf("%w: it has %d bytes of records", errBaseHeader, k.compacted)
	}
	if k.held == nil {
		k.records, err = k.s.log.ReceiveCompacted()
	}
	return err
}

// in reports whether a log holds the base's entry, or begins right after it.
func (b base) in(l RecordLog) (bool, error) {
	var entry raft.Log
	err := l.GetLog(b.index, &entry)
	if errors.Is(err, raft.ErrLogNotFound) {
		return false, nil
	}
	return err == nil && entry.Term == b.term, err
}

// Close implements raft.SnapshotSink. A second call returns the result of the first: both the state machine and
// Raft close the sink of a snapshot that was taken here.
func (k *sink) Close() error {
	if k.ended {
		return k.err
	}
	k.ended = true
	if k.err = k.close(); k.err != nil {
		k.err = fmt.Errorf("snapshot %d: %w", k.meta.Index, k.err)
	}
	return k.err
}

func (k *sink) close() error {
	switch {
	case k.own:
		return k.file.Close()
	case k.headMissing() > 0 || k.compacted > 0:
		return errors.Join(fmt.Errorf("%w: it ends too early", errBaseHeader), k.cancel())
	case k.held != nil:
		if err := k.file.Cancel(); err != nil {
			k.s.r.replay.installed()
			return err
		}
		k.held.meta.Size = int64(k.held.data.Len())
		k.s.hold(k.held)
		return nil
	}
	if k.records != nil {
		if err := k.records.Close(); err != nil {
			return errors.Join(err, k.cancel())
		}
	}
	if err := k.file.Close(); err != nil {
		k.dropRecords()
		return err
	}
	err := k.s.r.rebase(k.s.log, k.header)
	if err != nil && !errors.Is(err, errRenewed) {
		k.undo()
	}
	return err
}

// undo forgets a snapshot after the log has not taken the records that belong to it, and is as it was. After a failure of the
// log nobody knows; the next start finds out.
func (k *sink) undo() {
	if k.s.r.Failure() != nil {
		return
	}
	k.dropRecords()
	if err := k.s.Discard(k.file.ID()); err != nil {
		k.s.r.Fail(err)
	}
}

// dropRecords removes what was received before the base, if anything was.
func (k *sink) dropRecords() {
	if k.records == nil {
		return
	}
	_ = k.records.Close() // it may be incomplete
	if err := k.s.log.DropReceived(); err != nil {
		k.s.r.logger.Warn("records of a snapshot that was not installed take space until the next startup", "error", err)
	}
}

// Cancel implements raft.SnapshotSink.
func (k *sink) Cancel() error {
	if k.ended {
		return nil
	}
	k.ended, k.err = true, errCancelled
	return k.cancel()
}

func (k *sink) cancel() error {
	if k.held != nil {
		k.s.r.replay.installed()
	}
	k.dropRecords()
	return k.file.Cancel()
}
