package reconcile

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"strings"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/snapshot"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// maxNamedPartitions bounds the partitions that an error lists.
const maxNamedPartitions = 5

// JournalOpener opens the journal of a broker. If the journal is damaged, any replica may lack entries that it has
// acknowledged. What follows depends on the number of voters in the replica's group:
//
//   - Three or more: the replica withholds its vote until it has caught up with a new leader (group.MarkLostAt).
//   - Two: the other voter has every committed entry, and does not vote for a shorter log.
//   - One: nothing can restore the entries. The broker does not start until an operator accepts the loss.
//
// A log with a gap is refused when it is opened, and rebuilt like any other damaged replica.
type JournalOpener struct {
	ID     raft.ServerID
	FS     vfs.FS
	Dir    *datadir.Dir
	Stable *stable.Store
	Logger *slog.Logger
}

// Open is datadir.OpenJournal. It must precede the opening of any partition.
func (o JournalOpener) Open(size int64) (*log.Journal, error) {
	journal, damage := datadir.OpenJournal(o.Dir, size, o.Logger)
	if !errors.Is(damage, log.ErrJournalDamaged) {
		return journal, damage
	}
	unreplicated, err := o.withholdVotes()
	if err != nil {
		return nil, fmt.Errorf("%w: prepare the replicas to recover from their peers: %w", log.ErrJournalDamaged, err)
	}
	if n := len(unreplicated); n > 0 {
		return nil, fmt.Errorf("%w; partitions without another replica (%d): %s",
			damage, n, strings.Join(unreplicated[:min(n, maxNamedPartitions)], ", "))
	}
	o.Logger.Error("the journal is damaged; discarding it and rebuilding the replicas from their peers; check the disk",
		"file", o.Dir.Journal())
	if err := datadir.DiscardJournal(o.Dir); err != nil {
		return nil, err
	}
	return datadir.OpenJournal(o.Dir, size, o.Logger)
}

// withholdVotes prepares all replicas for the loss of the journal, and returns those that are their group's only voter.
func (o JournalOpener) withholdVotes() (unreplicated []string, err error) {
	found, err := o.Dir.Partitions(o.FS)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	alone := make([]bool, len(found))
	var g errgroup.Group
	g.SetLimit(catalog.StartParallelism)
	for i, p := range found {
		g.Go(func() (err error) {
			alone[i], err = o.withholdVote(p)
			return err
		})
	}
	err = g.Wait()
	for i, p := range found {
		if alone[i] {
			unreplicated = append(unreplicated, fmt.Sprintf("%s/%d", p.Topic.Name, p.Number))
		}
	}
	return unreplicated, err
}

func (o JournalOpener) withholdVote(p datadir.Partition) (alone bool, err error) {
	config, err := storedConfiguration(o.FS, p.Dir)
	if err != nil && !partition.IsDamage(err) {
		return false, err
	}
	if len(config.Servers) == 0 {
		return false, nil // partition.Open refuses the replica if it ever had entries
	}
	voters, votes := 0, false
	for _, s := range config.Servers {
		if s.Suffrage == raft.Voter {
			voters++
			votes = votes || s.ID == o.ID
		}
	}
	if votes && voters <= 2 {
		return voters == 1, nil
	}
	return false, group.MarkLostAt(o.Stable.Group(datadir.GroupName(p.Topic.ID, p.Number)))
}

// storedConfiguration returns the newest Raft configuration in a replica's files; with an error, the newest one before
// the error. The metadata cannot be used instead, because it is not current while the broker starts.
func storedConfiguration(fsys vfs.FS, dir string) (raft.Configuration, error) {
	snapshots, err := snapshot.Open(fsys, path.Join(dir, "snapshots"), snapshot.Options{Retain: 1})
	if err != nil {
		return raft.Configuration{}, err
	}
	list, err := snapshots.List()
	if err != nil {
		return raft.Configuration{}, err
	}
	var newest raft.SnapshotMeta
	if len(list) > 0 {
		newest = *list[0]
	}
	_, err = log.DumpAfter(fsys, dir, newest.Index, func(f log.Frame) error {
		if f.Type != raft.LogConfiguration || f.Index <= newest.ConfigurationIndex {
			return nil
		}
		config, err := group.DecodeConfiguration(f.Data)
		if err != nil {
			return fmt.Errorf("%w: %w", group.ErrDamaged, err)
		}
		newest.Configuration = config
		return nil
	})
	return newest.Configuration, err
}
