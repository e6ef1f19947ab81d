package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// snapshots is the store as Raft gets it, for a group with a RecordLog. Raft knows a snapshot as what stands for
// all entries up to its index, and sends the newest one to a follower that lacks entries which the log has no
// longer. That follower would never get the records that the log still has before it. So while Raft runs, the
// one snapshot that List returns is the log's base, with the state of the oldest snapshot that reaches it: the
// follower's log begins where the leader's does, and gets every entry from there on. See the package comment.
type snapshots struct {
	Snapshots
	log  RecordLog
	r    *Replica
	runs atomic.Bool // Raft has started: List is called by a leader that looks for a snapshot to send, only

	// mu covers held. Raft's main goroutine puts it there, the state machine's takes it.
	mu   sync.Mutex
	held *heldSnapshot
}

// heldSnapshot is an installed snapshot whose base the log holds. What is on disk is a whole history without
// it: it is needed for the running state machine alone.
type heldSnapshot struct {
	meta raft.SnapshotMeta
	data bytes.Buffer
}

// The IDs of snapshots that are not files.
const (
	baseID = "base" // of this log
	heldID = "held"
)

// errNoState means that no snapshot reaches the log's base, which was set after such a one was durable.
var errNoState = errors.New("no snapshot covers the entries that the log has dropped")

// List implements raft.SnapshotStore. Raft reads nothing but the ID of what it sends.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	if !s.runs.Load() {
		return s.Snapshots.List()
	}
	b := baseOf(s.log)
	if b.index == 0 {
		return nil, nil // the log has every entry
	}
	return []*raft.SnapshotMeta{{ID: baseID, Index: b.index, Term: b.term}}, nil
}

// Open implements raft.SnapshotStore. All but the base is opened to be restored.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	switch id {
	case baseID:
		return s.openBase()
	case heldID:
		return s.takeHeld()
	}
	return s.Snapshots.Open(id)
}

// openBase opens a snapshot that stands for all entries up to the log's base, with the records before that. The base is read
// first: what a later base needs, an earlier one has too.
func (s *snapshots) openBase() (*raft.SnapshotMeta, io.ReadCloser, error) {
	b, compacted, size, err := s.compactedBase()
	if err != nil {
		return nil, nil, err
	}
	list, err := s.Snapshots.List()
	for _, m := range slices.Backward(list) {
		if m.Index >= b.index {
			return s.withBase(b, compacted, size, m.ID)
		}
	}
	if err == nil {
		err = fmt.Errorf("%w, up to index %d", errNoState, b.index)
	}
	return nil, nil, errors.Join(err, compacted.Close())
}

// compactedBase returns the log's base with the records before it. A compaction may move it meanwhile.
func (s *snapshots) compactedBase() (b base, data io.ReadCloser, size int64, err error) {
	for {
		b = baseOf(s.log)
		if data, size, err = s.log.OpenCompacted(); err != nil || baseOf(s.log) == b {
			return b, data, size, err
		}
		if err := data.Close(); err != nil {
			return b, nil, 0, err
		}
	}
}

// withBase gives the state of a snapshot another base, and the records before that.
func (s *snapshots) withBase(b base, compacted io.ReadCloser, compactedSize int64, id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, data, err := s.Snapshots.Open(id)
	if err != nil {
		return nil, nil, errors.Join(err, compacted.Close())
	}
	old, found, state, err := readBaseHeader(data)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("read snapshot %s: %w", id, err), data.Close(), compacted.Close())
	}
	h := baseHeader{base: b, state: meta.Index, compacted: compactedSize > 0}
	out := *meta
	if found {
		h.state = old.state
		out.Size -= baseHeaderSize
	}
	head := h.encode()
	if h.compacted {
		head = binary.LittleEndian.AppendUint64(head, uint64(compactedSize))
	}
	out.ID, out.Index, out.Term, out.Size = baseID, b.index, b.term, out.Size+int64(len(head))+compactedSize
	return &out, baseReader{io.MultiReader(bytes.NewReader(head), compacted, state), compacted, data}, nil
}

// baseReader reads a base snapshot, and closes what it is made of.
type baseReader struct {
	io.Reader
	compacted, state io.Closer
}

func (r baseReader) Close() error { return errors.Join(r.compacted.Close(), r.state.Close()) }

func (s *snapshots) hold(h *heldSnapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = h
}

func (s *snapshots) takeHeld() (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.held
	if h == nil {
		return nil, nil, errors.New("there is no installed snapshot to restore")
	}
	s.held = nil
	return &h.meta, io.NopCloser(&h.data), nil
}

// Create implements raft.SnapshotStore.
func (s *snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, transport raft.Transport) (raft.SnapshotSink, error) {
	file, err := s.Snapshots.Create(version, index, term, configuration, configurationIndex, transport)
	if err != nil {
		return nil, err
	}
	return &sink{file: file, s: s, meta: raft.SnapshotMeta{
		Version: version, ID: heldID, Index: index, Term: term,
		Configuration: configuration, ConfigurationIndex: configurationIndex,
	}}, nil
}
