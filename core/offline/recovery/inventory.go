package recovery

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/raftstore/boltlog"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// logEnd is the last entry of a Raft log.
type logEnd struct{ Term, Index uint64 }

// compare orders logs as an election does.
func (e logEnd) compare(o logEnd) int {
	return cmp.Or(cmp.Compare(e.Term, o.Term), cmp.Compare(e.Index, o.Index))
}

// inventory is a broker and what it holds.
type inventory struct {
	Broker, Directory string
	Peer, HTTP        string // where it is now
	Restored          bool   // the directory is marked as a copy
	contents

	image   *metadata.Image    // decoded
	members raft.Configuration // of the metadata
}

// contents are the data that a plan relies on.
type contents struct {
	Term     uint64 // the highest of any group
	Metadata logEnd
	Voters   []string           // of the metadata
	Image    []byte             // with every entry of the log, committed or not
	Replicas map[string]replica // by group name
	Modules  []string           // file names
}

// replica is one replica of a partition. It has no end if it has a problem, or has not received anything yet.
type replica struct {
	End       logEnd
	Offset    int64                `json:",omitempty"`
	Snapshot  uint64               `json:",omitempty"`
	Positions []partition.Position `json:",omitempty"` // of derivations
	Problem   string               `json:",omitempty"`
}

// digest changes with the ends of the logs, and so with any start of the broker that writes to them.
func (c *contents) digest() string {
	ends := map[string]logEnd{"": c.Metadata}
	for name, r := range c.Replicas {
		ends[name] = r.End
	}
	text, _ := json.Marshal(ends) // plain fields
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// takeInventory reads a directory without changing its data.
func takeInventory(o Options, identity datadir.Identity) (*inventory, error) {
	inv := &inventory{
		Broker: identity.Broker, Directory: identity.Directory, Peer: o.Peer.Address, HTTP: o.Advertise,
		Restored: o.Outdated || exists(o.FS, o.Dir.Restored()), contents: contents{Replicas: map[string]replica{}},
	}
	// Opening a database writes to it, so copies are opened.
	scratch := datadir.At(o.Dir.Recovery() + ".scratch")
	err := errors.Join(o.FS.RemoveAll(scratch.Root()), o.FS.MkdirAll(scratch.Metadata()))
	if err == nil {
		err = errors.Join(copyFile(o.FS, o.Dir.Stable(), scratch.Stable()),
			copyFile(o.FS, metadataLog(o.Dir.Layout), metadataLog(scratch)))
	}
	if err == nil {
		err = errors.Join(inv.readMetadata(o.FS, metadataLog(scratch), metadataSnapshots(o.Dir.Layout)),
			inv.readTerms(o.FS, scratch.Stable()))
	}
	if err = errors.Join(err, o.FS.RemoveAll(scratch.Root())); err != nil {
		return nil, fmt.Errorf("read the metadata and votes: %w; if they are damaged, name this broker as lost", err)
	}
	if err := inv.readReplicas(o.FS, o.Dir.Layout); err != nil {
		return nil, err
	}
	modules, err := o.FS.ReadDir(o.Dir.Modules())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, m := range modules {
		inv.Modules = append(inv.Modules, m.Name())
	}
	inv.Image, err = inv.image.Encode()
	return inv, err
}

// ReadMetadata returns the metadata of a data directory, with every entry of its log, committed or not. It writes to the
// metadata's files, so dir must be a copy.
func ReadMetadata(fsys vfs.FS, dir datadir.Layout) (*metadata.Image, error) {
	var inv inventory
	if err := inv.readMetadata(fsys, metadataLog(dir), metadataSnapshots(dir)); err != nil {
		return nil, err
	}
	if inv.Metadata.Index == 0 {
		return nil, ErrNoMetadata
	}
	return inv.image, nil
}

// ErrNoMetadata means that a data directory has neither a log entry nor a snapshot of the metadata.
var ErrNoMetadata = errors.New("the metadata log and snapshots are missing")

func metadataLog(dir datadir.Layout) string       { return path.Join(dir.Metadata(), "log.db") }
func metadataSnapshots(dir datadir.Layout) string { return path.Join(dir.Metadata(), "snapshots") }

// copyFile does nothing if there is no such file.
func copyFile(fsys vfs.FS, from, to string) error {
	data, err := vfs.ReadFile(fsys, from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(fsys, to, data)
}

// readTerms also enters every group that the broker has been in, as a replica whose files are missing.
func (inv *inventory) readTerms(fsys vfs.FS, name string) error {
	votes, err := stable.Open(fsys, name)
	if err != nil {
		return err
	}
	for _, name := range votes.Groups() {
		term, failure := group.CurrentTerm(votes.Group(name))
		inv.Term, err = max(inv.Term, term), errors.Join(err, failure)
		if _, _, ok := datadir.ParseGroup(name); ok {
			inv.Replicas[name] = replica{Problem: "its files are missing"}
		}
	}
	return errors.Join(err, votes.Close())
}

func (inv *inventory) readMetadata(fsys vfs.FS, logFile, snapshots string) (err error) {
	if err := inv.readSnapshot(fsys, snapshots); err != nil {
		return err
	}
	entries, err := boltlog.Open(fsys, logFile, func(error) {})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, entries.Close()) }()
	last, err := entries.LastIndex()
	for index := inv.Metadata.Index + 1; err == nil && index <= last; index++ {
		var entry raft.Log
		if err = entries.GetLog(index, &entry); err == nil {
			err = inv.replay(&entry)
		}
	}
	inv.Term = max(inv.Term, inv.Metadata.Term)
	return err
}

func (inv *inventory) readSnapshot(fsys vfs.FS, dir string) error {
	inv.image = metadata.NewImage()
	store, err := snapshot.Open(fsys, dir, snapshot.Options{Retain: 1})
	if err != nil {
		return err
	}
	list, err := store.List()
	if err != nil || len(list) == 0 {
		return err
	}
	meta, r, err := store.Open(list[0].ID)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(r)
	if err := errors.Join(err, r.Close()); err != nil {
		return err
	}
	inv.Metadata, inv.members, inv.Voters = logEnd{meta.Term, meta.Index}, meta.Configuration, votersOf(meta.Configuration)
	inv.image, err = metadata.DecodeImage(data)
	return err
}

func (inv *inventory) replay(entry *raft.Log) error {
	inv.Metadata = logEnd{entry.Term, entry.Index}
	if entry.Type == raft.LogConfiguration {
		c, err := group.DecodeConfiguration(entry.Data)
		inv.members, inv.Voters = c, votersOf(c)
		return err
	}
	if entry.Type != raft.LogCommand {
		return nil
	}
	command, err := metadata.DecodeEntry(entry.Data)
	if err == nil {
		inv.image, _, _ = metadata.Apply(inv.image, command) // a refused command changes nothing
	}
	return err
}

func votersOf(c raft.Configuration) (ids []string) {
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

func (inv *inventory) readReplicas(fsys vfs.FS, dir datadir.Layout) error {
	found, err := dir.Partitions(fsys)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, p := range found {
		name := datadir.GroupName(p.Topic.ID, p.Number)
		stored, err := partition.Inspect(fsys, p.Dir)
		if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
			return err // its records may be sound
		}
		if err != nil {
			inv.Replicas[name] = replica{Problem: err.Error()}
			continue
		}
		end := stored.End
		r := replica{End: logEnd{end.Term, end.Index}, Offset: end.Offset, Snapshot: stored.Snapshot}
		for origin, position := range stored.Positions {
			if _, derived := derive.DerivationOf(origin); derived {
				r.Positions = append(r.Positions, position)
			}
		}
		inv.Replicas[name], inv.Term = r, max(inv.Term, r.End.Term)
	}
	return nil
}
