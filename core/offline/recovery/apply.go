package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/offline/internal/genesis"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/boltlog"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// applyParallelism lets partitions share the commits of the stable store.
const applyParallelism = 32

// rewriter applies a plan to one directory. Every step may be repeated.
type rewriter struct {
	*plan
	fs    vfs.FS
	dir   *datadir.Dir
	self  string
	image *metadata.Image
	votes *stable.Store
}

// apply carries out a stored plan. Renaming its file is the last step.
func apply(fsys vfs.FS, dir *datadir.Dir, self string, p *plan) (err error) {
	w := rewriter{plan: p, fs: fsys, dir: dir, self: self}
	if w.image, err = metadata.DecodeImage(p.Image); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir.Root()); err != nil { // the run that stored the plan may have been killed before this
		return err
	}
	if w.votes, err = stable.Open(fsys, dir.Stable()); err != nil {
		return err
	}
	var g errgroup.Group
	g.SetLimit(applyParallelism)
	for _, part := range p.Partitions {
		g.Go(func() error { return w.partition(part) })
	}
	if err = g.Wait(); err == nil {
		err = w.metadata()
	}
	if err = errors.Join(err, w.votes.Close()); err != nil {
		return err
	}
	if err := forgetOriginal(fsys, dir.Layout); err != nil {
		return err
	}
	if err := dir.Succeed(p.Cluster); err != nil {
		return err
	}
	if err := fsys.Rename(dir.Recovery(), dir.Recovered()); err != nil {
		return err
	}
	return fsys.SyncDir(dir.Root())
}

func (w *rewriter) partition(part partitionPlan) error {
	t := w.image.TopicByID(part.Topic)
	if t == nil || part.Number < 0 || part.Number >= t.Partitions {
		return fmt.Errorf("the plan names partition %d of topic %d, which its metadata lacks", part.Number, part.Topic)
	}
	name := datadir.GroupName(uint64(t.ID), part.Number)
	dir := w.dir.Partition(datadir.Topic{Name: t.Name, ID: uint64(t.ID)}, part.Number)
	assigned := w.image.Assignment(t, part.Number).Has(w.self)
	if len(part.Voters) == 0 || slices.Contains(part.Discard, w.self) {
		if err := w.setAside(dir); err != nil {
			return err
		}
	}
	switch {
	case len(part.Voters) == 0:
		if err := w.votes.DeleteGroup(name); err != nil || !assigned {
			return err
		}
		return w.raiseTerm(name)
	case slices.Contains(part.Voters, w.self):
		if err := w.raiseTerm(name); err != nil {
			return err
		}
		return w.extend(t, dir, part)
	case assigned || exists(w.fs, dir):
		// Replicas that lag still have the old configuration, by which they could elect one of their own.
		return errors.Join(w.raiseTerm(name), group.MarkLost(w.votes.Group(name), part.Index+1, w.Term))
	}
	return nil
}

// setAside keeps the files of an unusable replica for the operator, until the topic is deleted.
func (w *rewriter) setAside(dir string) error {
	if exists(w.fs, dir) {
		if err := w.fs.Rename(dir, fmt.Sprintf("%s.unusable-%d", dir, w.Term)); err != nil {
			return err
		}
	}
	if !exists(w.fs, path.Dir(dir)) {
		return nil
	}
	return w.fs.SyncDir(path.Dir(dir))
}

func (w *rewriter) raiseTerm(name string) error {
	return w.votes.Group(name).SetUint64([]byte("CurrentTerm"), w.Term)
}

// extend appends the entries that make the holders of the longest log its only voters. All of them append the same.
// The leader that they elect adds the other replicas again.
func (w *rewriter) extend(t *metadata.Topic, dir string, part partitionPlan) (err error) {
	config, err := metadata.ParseExtendedConfig(t.Config)
	if err != nil {
		return err
	}
	entries := []*raft.Log{w.configuration(part.Index+1, genesis.Members(part.Voters, nil))}
	if len(part.Rewind) > 0 {
		var positions []partition.Position
		for _, r := range part.Rewind {
			positions = append(positions, partition.OffsetPosition(r.Origin, r.Next))
		}
		entries = append(entries, &raft.Log{
			Index: part.Index + 2, Term: w.Term, Type: raft.LogCommand,
			Extensions: partition.PositionExtensions(positions),
		})
	}
	l, err := log.Open(w.fs, dir, log.Options{SegmentBytes: config.SegmentBytes, Flush: log.FlushFsync})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	base, _, _ := l.Base()
	last, err := l.LastIndex()
	if err != nil {
		return err
	}
	if last = max(last, base); last < part.Index || last > part.Index+uint64(len(entries)) {
		return fmt.Errorf("%s ends at raft index %d, but the plan expects %d", dir, last, part.Index)
	}
	return l.StoreLogs(entries[last-part.Index:])
}

// configuration is an entry of the new term that names the servers of a group.
func (w *rewriter) configuration(index uint64, c raft.Configuration) *raft.Log {
	return &raft.Log{Index: index, Term: w.Term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}
}

// metadata replaces the metadata group's history by a snapshot and one entry, the same on all brokers.
func (w *rewriter) metadata() error {
	var learners []string
	for _, b := range w.image.Brokers() {
		if !slices.Contains(w.Voters, b.ID) {
			learners = append(learners, b.ID)
		}
	}
	members := genesis.Members(w.Voters, learners)
	err := errors.Join(w.fs.RemoveAll(w.dir.Metadata()), w.votes.DeleteGroup(controller.GroupName))
	if err == nil {
		err = errors.Join(vfs.MkdirAllSynced(w.fs, w.dir.Metadata()), w.raiseTerm(controller.GroupName))
	}
	if err == nil {
		at := raft.SnapshotMeta{Index: 1, Term: w.Term, Configuration: members}
		err = genesis.WriteSnapshot(w.fs, metadataSnapshots(w.dir.Layout), at, w.Image)
	}
	if err != nil {
		return err
	}
	entries, err := boltlog.Open(w.fs, metadataLog(w.dir.Layout), func(error) {})
	if err != nil {
		return err
	}
	return errors.Join(entries.StoreLog(w.configuration(2, members)), entries.Close())
}
