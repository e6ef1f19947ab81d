package partition

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// membership is this broker's place in the partition's replica group: whether it leads, which other replicas there are,
// and whether it is leaving. Safe for concurrent use.
type membership struct {
	name    string
	logger  *slog.Logger
	life    *life
	replica *replica.Replica
	log     *log.Log

	leaving atomic.Bool // see Partition.Leave
}

// Leader is the broker that leads the partition, as far as this one knows; empty while none is known.
func (m *membership) Leader() raft.ServerID { return m.replica.Leader() }

// Members are the brokers that have a replica, as far as this one knows.
func (m *membership) Members() []replica.Member { return m.replica.Members() }

// SetMembers moves the partition to these brokers: see replica.Replica.SetMembers.
func (m *membership) SetMembers(ctx context.Context, target []raft.ServerID) error {
	return m.replica.SetMembers(ctx, target)
}

// Follower is what the leader of a partition knows of another replica.
type Follower struct {
	group.Follower
	BehindBytes int64 // of the log that it lacks
}

// Followers are the other replicas; none if this broker does not lead the partition.
func (m *membership) Followers() []Follower {
	if !m.life.beginRead() { // BytesAfter can rebuild an index file
		return nil
	}
	defer m.life.readers.RUnlock()
	var all []Follower
	for _, f := range m.replica.Followers() {
		behind, err := m.log.BytesAfter(f.Last)
		if err != nil {
			m.logger.Debug("cannot determine replica lag", "broker", string(f.ID), "error", err)
		}
		all = append(all, Follower{f, behind})
	}
	return all
}

// TransferLeadership has another broker lead the partition, the one given, or any if that is empty: see
// replica.Replica.TransferLeadership.
func (m *membership) TransferLeadership(ctx context.Context, to raft.ServerID) error {
	return m.replica.TransferLeadership(ctx, to)
}

// Campaign makes this broker stand for election: see replica.Replica.Campaign.
func (m *membership) Campaign() error { return m.replica.Campaign() }

// StandingOf describes a replica to a broker that rejoins the partition: see group.Rejoin.
func StandingOf(p *Partition, to raft.ServerID) (group.Standing, error) {
	return replica.StandingOf(p.replica, to)
}

// Withdraw is the first half of Leave, which can still follow: it closes the replica and keeps the files, with which the
// partition can be opened again.
func (p *Partition) Withdraw() error {
	p.membership.leaving.Store(true)
	return p.Close()
}

// Leave closes a replica that the others have removed from the group, and removes its files. What the stable store has of
// the group must stay as long as the topic exists: the partition can be opened here again, with Options.Join. After an
// error Forget does the rest.
func (p *Partition) Leave() error {
	if err := p.Withdraw(); err != nil {
		return err
	}
	if err := removeFiles(p.fs, p.dir); err != nil {
		return fmt.Errorf("leave partition %s: %w", p.name, err)
	}
	return nil
}

// Forget removes the files of a partition that is not open, as it is damaged, or was closed before it could leave. It can
// then be opened with Options.Join, and gets everything from the others: there must be some that have it.
func Forget(fsys vfs.FS, dir string, stable raft.StableStore) error {
	if err := group.MarkLostAt(stable); err != nil {
		return err
	}
	return removeFiles(fsys, dir)
}
