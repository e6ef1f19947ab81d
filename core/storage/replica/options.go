package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// Options say what a replica is made of. Everything above Logger is required.
type Options struct {
	// Name says for people what is replicated, for example "partition orders/3".
	Name string
	// Group is the name of the Raft group, unique in the process.
	Group string
	// ID is this server's.
	ID raft.ServerID
	// Transport makes the transport of a group.
	Transport func(group string) group.Transport
	Machine   StateMachine

	// Founders are the servers that found the group together, this one among them; nil for this one alone. Every
	// founder must be given the same. The first of them stands for election as soon as a majority runs.
	Founders []raft.ServerID
	// Join is for a replica that is added to a group which others have founded: without history it founds
	// none, and follows their leader.
	Join bool
	// ApplyAlone lets the only voter of a group apply its log when it starts, and not only when it leads: see
	// Complete. The state machine is passed the same entries afterwards.
	ApplyAlone bool
	// Logger is nil for no logs.
	Logger *slog.Logger
	// OnChange is called with every new state, in order. It is called under the replica's lock: it must be
	// quick, must not block, and must not call the replica. May be nil.
	OnChange func(State)
	// CatchUp is group.Options.CatchUp.
	CatchUp func(ctx context.Context, bytes int) error
	// Timing is zero for the group's defaults.
	Timing group.Timing
}

// Validate reports everything that is missing.
func (o Options) Validate() error {
	var errs []error
	require := func(ok bool, what string) {
		if !ok {
			errs = append(errs, fmt.Errorf("replica options %q: %s is missing", o.Name, what))
		}
	}
	require(o.Name != "", "Name")
	require(o.Group != "", "Group")
	require(o.ID != "", "ID")
	require(o.Transport != nil, "Transport")
	require(o.Machine != nil, "Machine")
	return errors.Join(errs...)
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.Timing = o.Timing.WithDefaults()
	if o.OnChange == nil {
		o.OnChange = func(State) {}
	}
	return o
}

// Stores are where a replica keeps its group. They belong to the caller, who closes them after the replica.
type Stores struct {
	Log       Log
	Stable    raft.StableStore
	Snapshots Snapshots
}

// Log holds a group's entries.
type Log interface {
	raft.LogStore
	// Sync makes every entry durable for which StoreLogs has returned.
	Sync() error
}

// RecordLog is a Log whose entries hold records for readers, beyond what they add up to. A replica of it gets
// every entry from the log's base on, and begins with a state that includes those before.
type RecordLog interface {
	Log
	// Base returns the place before the first entry: its index and term, and the offset at which the records
	// begin. GetLog answers for that index too.
	Base() (index, term uint64, offset int64)
	// Reset removes all entries. The log begins anew at a base, durably when it returns. After an error it is
	// as before.
	Reset(index, term uint64, offset int64) error

	// OpenCompacted opens the records before the base that are there for readers only, and returns how many bytes that
	// is. A replica that begins with a snapshot of this log gets them by ReceiveCompacted of its own.
	OpenCompacted() (data io.ReadCloser, size int64, err error)
	// ReceiveCompacted takes such records, which are durable when Close has returned nil. Then either Adopt makes them part
	// of the log, or DropReceived removes them.
	ReceiveCompacted() (io.WriteCloser, error)
	DropReceived() error
	// Adopt is Reset, with the records that were received before the base.
	Adopt(index, term uint64, offset int64) error
}

// Snapshots holds a group's snapshots.
type Snapshots interface {
	raft.SnapshotStore
	// Newest is the position of the newest valid snapshot.
	Newest() (index, term uint64, ok bool)
	// Discard removes a snapshot, durably when it returns.
	Discard(id string) error
}
