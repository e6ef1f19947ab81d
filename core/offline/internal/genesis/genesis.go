// Package genesis writes the history with which a Raft group begins after a restore or a recovery.
package genesis

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Members returns the configuration of a group. A broker's id is also its Raft address.
func Members(voters, learners []string) (c raft.Configuration) {
	for n, id := range slices.Concat(voters, learners) {
		server := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)}
		if n >= len(voters) {
			server.Suffrage = raft.Nonvoter
		}
		c.Servers = append(c.Servers, server)
	}
	return c
}

// WriteSnapshot stores the first snapshot of a group in a snapshot directory. It uses the index, the term and the
// configuration of at.
func WriteSnapshot(fsys vfs.FS, dir string, at raft.SnapshotMeta, state []byte) error {
	store, err := snapshot.Open(fsys, dir, snapshot.Options{Retain: 1})
	if err != nil {
		return err
	}
	sink, err := store.Create(raft.SnapshotVersionMax, at.Index, at.Term, at.Configuration, 1, nil)
	if err != nil {
		return err
	}
	if _, err := sink.Write(state); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
