package logs

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/transport"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const (
	// outsider is in no Raft configuration, so a replica with this id neither votes nor appends.
	outsider = "(log verify)"

	adviceRefused  = "the broker refuses this replica; it rebuilds it if the partition has other replicas; otherwise restore it from a backup"
	adviceVotes    = "the broker does not start; in a cluster, replace its disk; otherwise restore the data directory from a backup"
	adviceSnapshot = "no action needed: the broker starts without this snapshot and writes a new one"
)

// dryRun opens replicas with the broker's own code, but without changing a file. That covers the checks between a log,
// its snapshots and its stored term.
type dryRun struct {
	root   string            // the data directory that the fields below describe
	groups map[string]string // Raft group by partition directory
	temp   string            // holds copies of the stable store and the metadata, because opening them writes to them
	votes  *stable.Store     // nil if it is damaged
}

// check adds to a report what the broker would find when it opens the replica in dir. No broker may be running.
func (d *dryRun) check(fsys vfs.FS, dir string, v *verified) error {
	dir, err := resolvePath(dir)
	if err != nil {
		return err
	}
	votes, err := d.votesOf(dir)
	if damage, ok := errors.AsType[damageError](err); ok && damage.Damaged() {
		v.Faults = append(v.Faults, d.faultOfBroker(datadir.At(d.root).Stable(), damage).Faults...)
		return nil
	}
	if err != nil {
		return err
	}
	p, err := partition.Open(partition.Options{
		Name: v.Dir, Group: outsider, ID: outsider, Join: true, FS: dryRunFS{fsys}, Dir: dir, Stable: votes,
		Transport: func(string) group.Transport { return transport.NewLocal(outsider) },
		Logger:    slog.New(slog.DiscardHandler), OnRoll: func() {},
	})
	if partition.IsDamage(err) {
		refuse(v, err)
		return nil
	}
	if err != nil {
		return err
	}
	if err := p.Withdraw(); err != nil { // unlike Close, it takes no snapshot
		return err
	}
	return warnOfSnapshots(dryRunFS{fsys}, path.Join(dir, "snapshots"), v)
}

type damageError interface {
	error
	Damaged() bool
}

// refuse adds the reason why a replica cannot be opened. What looked like a torn tail is part of the damage then.
func refuse(v *verified, reason error) {
	fault := logFault{File: v.Dir, Problem: reason.Error(), Advice: adviceRefused}
	if torn := v.TornTail; torn != nil {
		fault.File, fault.Pos, fault.Problem = torn.File, torn.Pos, torn.Problem+"; "+fault.Problem
	}
	v.Faults, v.TornTail = append(v.Faults, fault), nil
}

// warnOfSnapshots reports the damaged snapshots of a replica that can be opened without them.
func warnOfSnapshots(fsys vfs.FS, dir string, v *verified) error {
	store, err := snapshot.Open(fsys, dir, snapshot.Options{Retain: 1})
	if err != nil {
		return err
	}
	list, err := store.List()
	if err != nil {
		return err
	}
	valid := map[string]bool{}
	for _, meta := range list {
		valid[meta.ID] = true
	}
	entries, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if id, ok := strings.CutSuffix(e.Name(), ".snap"); ok && !valid[id] {
			v.Warnings = append(v.Warnings,
				logFault{File: path.Join(dir, e.Name()), Problem: snapshot.ErrCorrupt.Error(), Advice: adviceSnapshot})
		}
	}
	return nil
}

// votesOf returns the stable store of the replica in dir. A replica that is not in its place in a data directory gets
// one that agrees with any log.
func (d *dryRun) votesOf(dir string) (raft.StableStore, error) {
	if data, ok := datadir.Find(vfs.OS(), dir); ok && data.Root() != d.root {
		if err := d.load(data); err != nil {
			return nil, err
		}
	}
	if name, ok := d.groups[dir]; ok && d.votes != nil {
		return d.votes.Group(name), nil
	}
	votes := raft.NewInmemStore()
	return votes, votes.SetUint64([]byte("CurrentTerm"), math.MaxInt64)
}

// load opens a copy of a data directory's stable store.
func (d *dryRun) load(data datadir.Layout) (err error) {
	if err := d.Close(); err != nil {
		return err
	}
	*d = dryRun{root: data.Root(), groups: map[string]string{}}
	found, err := data.Partitions(vfs.OS())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, p := range found {
		d.groups[p.Dir] = datadir.GroupName(p.Topic.ID, p.Number)
	}
	content, err := vfs.ReadFile(vfs.OS(), data.Stable())
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the broker would create an empty one
		return err
	}
	if d.temp, err = os.MkdirTemp("", "wasmill-verify-"); err == nil {
		err = os.WriteFile(d.copyName(), content, 0o600)
	}
	if err != nil {
		return fmt.Errorf("copy %s: %w; set TMPDIR to a writable directory", data.Stable(), err)
	}
	d.votes, err = stable.Open(vfs.OS(), d.copyName())
	return err
}

func (d *dryRun) copyName() string { return path.Join(filepath.ToSlash(d.temp), "stable.db") }

// Close removes the copies.
func (d *dryRun) Close() (err error) {
	if d.votes != nil {
		err = d.votes.Close()
	}
	return errors.Join(err, os.RemoveAll(d.temp))
}
