package backup

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/cluster/placement"
	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/offline/internal/genesis"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
	modulestore "github.com/wasmill/wasmill/wasm/store"
)

// termGap puts the leader epochs of a restored partition above those that clients saw in the original after the
// backup. A consumer that is ahead of the backup then detects the divergence.
const termGap = 1000

// RestoreOptions describe one broker of the restored cluster.
type RestoreOptions struct {
	FS       vfs.FS
	DataDir  string
	Version  string // of this program
	BrokerID string
	// Brokers are all members, with ID, Peer and Rack. Without any, the cluster is one broker that others can join.
	Brokers []metadata.Broker
	// Token makes the restores of the same backup and Brokers members of one cluster. It is required with Brokers.
	Token           string
	MaxReplication  int16 // 0 for no limit
	KeepRecords     bool  // remove all retention limits
	AllowIncomplete bool  // restore a backup with missing records
	// TierStore, if set, receives the records that were only in the original's tier store. Otherwise the data directory
	// gets them. The restored brokers must use the same store.
	TierStore *objectstore.Store
}

// Restored describes a restored data directory.
type Restored struct {
	Backup     string `json:"backup"`
	ClusterID  string `json:"cluster_id"`
	BrokerID   string `json:"broker_id"`
	Topics     int    `json:"topics"`
	Partitions int    `json:"partitions"` // in this directory
	Bytes      int64  `json:"bytes"`
	// Replication is the greatest replication factor. Lowered lists the topics whose factor had to be lowered.
	Replication int16    `json:"replication"`
	Lowered     []string `json:"lowered_replication"`
	// Expiring lists the topics with restored records that are past their age limit.
	Expiring []string `json:"expiring"`
	// Incomplete lists the topics of the cluster that lack records, because the backup does.
	Incomplete []string `json:"incomplete,omitempty"`
}

// restoration is one call of Restore.
type restoration struct {
	*Repository
	RestoreOptions
	image *metadata.Image // of the new cluster
	dir   *datadir.Unfinished
	votes *stable.Store
}

// Restore writes one broker's share of a backup to an empty data directory. After an error or a crash, brokers refuse
// the directory, and Restore may be called for it again.
func (r *Repository) Restore(ctx context.Context, m *Manifest, o RestoreOptions) (_ *Restored, err error) {
	if err := m.Incomplete(); err != nil && !o.AllowIncomplete {
		return nil, err
	}
	if err := r.checkPresent(ctx, m); err != nil {
		return nil, err
	}
	old, err := r.image(ctx, m)
	if err != nil {
		return nil, err
	}
	rs := &restoration{Repository: r, RestoreOptions: o}
	if rs.image, err = o.newCluster(old, m); err != nil {
		return nil, err
	}
	share := *m
	share.Partitions = slices.DeleteFunc(slices.Clone(m.Partitions), func(p Partition) bool {
		return !slices.Contains(rs.replicas(&p), o.BrokerID)
	})
	if rs.dir, err = datadir.BeginRestore(o.FS, o.DataDir, o.Version); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rs.dir.Close()) }()
	r.start(share.Bytes())
	if err := rs.markTierStore(ctx, m); err != nil {
		return nil, err
	}
	if err := rs.write(ctx, &share); err != nil {
		return nil, err
	}
	identity := datadir.Identity{Broker: o.BrokerID, Directory: rand.Text(), Cluster: rs.image.ClusterID()}
	if member := rs.image.Broker(o.BrokerID); member != nil {
		identity.Directory, identity.Joined = member.Incarnation, true
	}
	result := rs.describe(old, &share)
	result.Incomplete = m.IncompleteTopics()
	return result, rs.dir.Finish(identity)
}

// newCluster returns the metadata of the restored cluster. Its id is a hash of everything that the members must agree
// on, so members that were restored with different options refuse each other.
func (o RestoreOptions) newCluster(old *metadata.Image, m *Manifest) (*metadata.Image, error) {
	plan := metadata.Restoration{
		Brokers: slices.Clone(o.Brokers), MaxReplication: o.MaxReplication, KeepRecords: o.KeepRecords,
		Place: func(placed *metadata.Image, t *metadata.Topic) [][]string {
			return placement.Places(placed, nil, nil, t.Partitions, t.Replication)
		},
	}
	slices.SortFunc(plan.Brokers, func(a, b metadata.Broker) int { return strings.Compare(a.ID, b.ID) })
	for n := range plan.Brokers {
		plan.Brokers[n].JoinedAt = m.TakenAt
	}
	image, err := metadata.Restore(old, plan)
	if err != nil {
		return nil, err
	}
	encoded, err := image.Encode()
	if err != nil {
		return nil, err
	}
	if len(o.Brokers) == 0 {
		o.Token = rand.Text()
	}
	if o.TierStore != nil { // the logs differ
		encoded = append(encoded, "\x00tiered"...)
	}
	sum := sha256.Sum256(fmt.Appendf(encoded, "\x00%s\x00%s", m.ID, o.Token))
	id := base32.StdEncoding.EncodeToString(sum[:])[:26]
	// Kafka offsets without a leader epoch are validated against the last recovery, which the cluster id names.
	if generation := witness.Generation(m.ClusterID); generation != 0 {
		id = fmt.Sprintf("%s.%d.RESTORED", id, generation)
	}
	return metadata.Rename(metadata.Lineage{Image: image}.Recovered(old), id, binary.LittleEndian.Uint64(sum[24:]))
}

func (rs *restoration) replicas(p *Partition) []string {
	if t := rs.image.Topic(p.Topic); t.Assignments != nil {
		return t.Assignments[p.Number].Replicas
	}
	return []string{rs.BrokerID}
}

func (rs *restoration) write(ctx context.Context, share *Manifest) (err error) {
	if rs.votes, err = stable.Open(rs.FS, rs.dir.Stable()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rs.votes.Close()) }()
	if err := rs.writeMetadata(); err != nil {
		return err
	}
	modules, err := modulestore.Open(rs.FS, rs.dir.Modules())
	if err != nil {
		return err
	}
	for _, b := range share.Modules {
		wasm, err := rs.read(ctx, nil, b)
		if err == nil {
			err = modules.Add(wasm, func(string) error { return nil })
		}
		if err != nil {
			return err
		}
	}
	return rs.eachPartition(ctx, share.Partitions, rs.writePartition)
}

func (rs *restoration) writeMetadata() error {
	encoded, err := rs.image.Encode()
	if err != nil {
		return err
	}
	g := raftGroup{name: controller.GroupName, dir: rs.dir.Metadata(), index: 1, term: 1, voters: []string{rs.BrokerID}}
	if len(rs.Brokers) > 0 {
		g.voters = placement.Voters(rs.image, nil)
	}
	for _, b := range rs.image.Brokers() {
		if !slices.Contains(g.voters, b.ID) {
			g.learners = append(g.learners, b.ID)
		}
	}
	return rs.found(g, encoded)
}

func (rs *restoration) writePartition(ctx context.Context, p *Partition, pool buffers) error {
	g, state, err := rs.writeLog(ctx, p, pool, rs.dir.Partition(datadir.Topic{Name: p.Topic, ID: p.TopicID}, p.Number))
	if err != nil {
		return err
	}
	return rs.found(g, state)
}

// writeLog checks a partition and writes its segments to dir. It returns the group to found, and its state.
func (rs *restoration) writeLog(ctx context.Context, p *Partition, pool buffers, dir string) (raftGroup, []byte, error) {
	g := raftGroup{name: datadir.GroupName(p.TopicID, p.Number), dir: dir, term: p.Term + termGap, voters: rs.replicas(p)}
	state, err := rs.read(ctx, nil, p.State)
	if err != nil {
		return g, nil, err
	}
	config, err := metadata.ParseExtendedConfig(rs.image.Topic(p.Topic).Config)
	if err = errors.Join(err, partition.CheckState(state, p.EndOffset)); err != nil { // the checksums were right
		return g, nil, fmt.Errorf("%w: %w", ErrNewer, err)
	}
	p = p.filled()
	local := *p
	if n := rs.tieredChunks(p); n > 0 {
		manifest, err := rs.writeTiered(ctx, p, p.Chunks[:n])
		if err == nil {
			state, err = partition.WithManifest(state, manifest, p.StartOffset)
		}
		if err != nil {
			return g, nil, err
		}
		local.StartOffset, local.Chunks = manifest.End(), p.Chunks[n:]
	}
	importer, err := log.NewImporter(rs.FS, dir, log.Import{
		StartOffset: local.StartOffset, CompactedEnd: p.CompactedEnd, EndOffset: p.EndOffset,
		Term: g.term, SegmentBytes: config.SegmentBytes,
	})
	if err != nil {
		return g, nil, err
	}
	defer importer.Close()
	if err = rs.eachChunk(ctx, &local, pool, importer.Add); err == nil {
		g.index, err = importer.Finish()
	}
	if errors.Is(err, log.ErrExport) {
		err = damaged("%w", err)
	}
	return g, state, err
}

// raftGroup is the history with which a restored Raft group begins.
type raftGroup struct {
	name, dir        string
	index, term      uint64
	voters, learners []string
}

// found stores a group's term and first snapshot.
func (rs *restoration) found(g raftGroup, state []byte) error {
	if err := group.MarkRestored(rs.votes.Group(g.name), g.term); err != nil {
		return err
	}
	at := raft.SnapshotMeta{Index: g.index, Term: g.term, Configuration: genesis.Members(g.voters, g.learners)}
	return genesis.WriteSnapshot(rs.FS, path.Join(g.dir, "snapshots"), at, state)
}

func (rs *restoration) describe(old *metadata.Image, share *Manifest) *Restored {
	result := &Restored{
		Backup: share.ID, ClusterID: rs.image.ClusterID(), BrokerID: rs.BrokerID, Partitions: len(share.Partitions),
		Bytes: share.Bytes(), Lowered: []string{}, Expiring: []string{},
	}
	for _, t := range rs.image.Topics() {
		result.Topics++
		result.Replication = max(result.Replication, t.Replication)
		if t.Replication < old.Topic(t.Name).Replication {
			result.Lowered = append(result.Lowered, t.Name)
		}
	}
	for _, p := range share.Partitions {
		if hasExpired(rs.image.Topic(p.Topic), &p) {
			result.Expiring = append(result.Expiring, p.Topic)
		}
	}
	result.Expiring = slices.Compact(result.Expiring)
	return result
}

// hasExpired reports whether a partition's first chunk is older than the topic's retention allows.
func hasExpired(t *metadata.Topic, p *Partition) bool {
	c, err := metadata.ParseExtendedConfig(t.Config)
	return err == nil && len(p.Chunks) > 0 && c.Retention > 0 && c.Cleanup != metadata.CleanupCompact &&
		time.Since(time.Unix(0, p.Chunks[0].LastAppendedAt)) > c.Retention
}
