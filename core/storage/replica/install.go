package replica

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// errStarting refuses a snapshot that arrives before the replica has taken Raft over. The leader retries.
var errStarting = errors.New("the replica is about to start")

// installGate is the snapshot store that Raft gets. It keeps the stores and Raft's in-memory state equal while a
// snapshot from the leader is installed.
type installGate struct {
	raft.SnapshotStore
	fail      func(error)
	group     atomic.Pointer[group.Group] // nil until the replica has taken Raft over
	restoring atomic.Bool                 // a snapshot was installed, and Raft opens it next
}

// Create implements raft.SnapshotStore.
func (g *installGate) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, transport raft.Transport) (raft.SnapshotSink, error) {
	sink, err := g.SnapshotStore.Create(version, index, term, configuration, configurationIndex, transport)
	if err != nil {
		return nil, err
	}
	meta := raft.SnapshotMeta{Index: index, Term: term, ConfigurationIndex: configurationIndex}
	return &gatedSink{SnapshotSink: sink, gate: g, meta: meta}, nil
}

// Open implements raft.SnapshotStore. If an installed snapshot cannot be opened, the stores are ahead of the state
// machine, and the replica fails.
func (g *installGate) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, data, err := g.SnapshotStore.Open(id)
	if id != baseID && g.restoring.Swap(false) && err != nil {
		g.fail(fmt.Errorf("restore an installed snapshot: %w", err))
	}
	return meta, data, err
}

type gatedSink struct {
	raft.SnapshotSink
	gate  *installGate
	meta  raft.SnapshotMeta
	local bool
}

func (s *gatedSink) takenHere() {
	s.local = true
	markLocal(s.SnapshotSink)
}

// markLocal tells a sink that its snapshot is this replica's, not the leader's.
func markLocal(sink raft.SnapshotSink) {
	if local, ok := sink.(interface{ takenHere() }); ok {
		local.takenHere()
	}
}

// Close implements raft.SnapshotSink.
func (s *gatedSink) Close() error {
	if s.local {
		return s.SnapshotSink.Close()
	}
	err := errStarting
	if g := s.gate.group.Load(); g != nil {
		err = g.CheckInstall(s.meta)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("install snapshot %d: %w", s.meta.Index, err), s.Cancel())
	}
	err = s.SnapshotSink.Close()
	s.gate.restoring.Store(err == nil)
	return err
}
