package partition

import (
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Stored is what the files of a replica hold, committed or not.
type Stored struct {
	End       log.End
	Snapshot  uint64              // the last entry that its newest snapshot includes
	Positions map[string]Position // by origin
}

// Inspect reads a replica that is not open. It fails for one that is damaged, or lacks entries of its own snapshot, as
// a replica does while it is being copied from the leader.
func Inspect(fsys vfs.FS, dir string) (Stored, error) {
	s, includes, err := storedState(fsys, dir)
	if err != nil {
		return Stored{}, err
	}
	end, err := log.DumpAfter(fsys, dir, includes, func(f log.Frame) error {
		if f.Type != raft.LogCommand {
			return nil
		}
		meta, err := decodeEntryMeta(f.Extensions)
		for _, p := range meta.positions {
			s.positions[p.Origin] = p
		}
		for _, origin := range meta.ended {
			delete(s.positions, origin)
		}
		return err
	})
	if err == nil && end.Index < includes {
		err = fmt.Errorf("the log ends at raft index %d, before its snapshot at %d", end.Index, includes)
	}
	return Stored{End: end, Snapshot: includes, Positions: s.positions}, err
}

// storedState returns the state of the newest snapshot, and the last entry that it includes.
func storedState(fsys vfs.FS, dir string) (*state, uint64, error) {
	snaps, err := snapshot.Open(fsys, path.Join(dir, "snapshots"), snapshot.Options{Retain: retainedSnapshots})
	if err != nil {
		return nil, 0, err
	}
	list, err := snaps.List()
	if err != nil || len(list) == 0 {
		return newState(), 0, err
	}
	_, data, err := snaps.Open(list[0].ID)
	if err != nil {
		return nil, 0, err
	}
	var encoded []byte
	r, includes, err := replica.SnapshotState(list[0].Index, data)
	if err == nil {
		encoded, err = io.ReadAll(io.LimitReader(r, maxStateBytes))
	}
	if err := errors.Join(err, data.Close()); err != nil {
		return nil, 0, err
	}
	s, err := decodeState(encoded)
	return s, includes, err
}

// PositionExtensions returns the extensions of an entry that sets positions, also to earlier ones.
func PositionExtensions(positions []Position) []byte {
	return entryMeta{positions: positions, trimTo: -1}.encode()
}
