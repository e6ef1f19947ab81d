package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

// cut is the attempt to copy one session.
type cut struct {
	*creation
	session  *api.BackupSession
	manifest *Manifest
	previous *Manifest // the newest backup in the cluster's history; nil for none

	failed sync.Map // broker id to the error of a read
}

type partitionKey struct {
	cluster string
	topic   uint64
	number  int32
}

func (m *Manifest) key(p *Partition) partitionKey {
	return partitionKey{m.ClusterID, p.TopicID, p.Number}
}

func (c *cut) copy(ctx context.Context) (err error) {
	if c.session, err = c.Source.Begin(ctx); err != nil {
		return err
	}
	defer keep(ctx, c.Source, c.session)()
	image, err := metadata.DecodeImage(c.session.Metadata)
	if err != nil {
		return fmt.Errorf("this program cannot read the cluster's metadata; use the brokers' version: %w", err)
	}
	if c.manifest, err = c.outline(image); err != nil {
		return err
	}
	m := c.manifest
	if c.previous, _, err = c.predecessor(ctx, c.older, m); err != nil {
		return err
	}
	earlier := c.earlierCopies()
	c.start(c.estimate(earlier))
	if m.Metadata, err = c.write(ctx, c.session.Metadata, blobOf); err != nil {
		return err
	}
	if err := c.copyModules(ctx, m, image); err != nil {
		return err
	}
	if err := c.copyPartitions(ctx, earlier); err != nil {
		return err
	}
	return m.covers(image)
}

// copyPartitions continues with the other brokers after a failed read, which leaves less for the next cut.
func (c *cut) copyPartitions(ctx context.Context, earlier []earlierCopy) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(Parallelism)
	for n, source := range c.session.Partitions {
		g.Go(func() error {
			if _, failed := c.failed.Load(source.Broker); failed {
				return nil
			}
			err := c.copyPartition(ctx, &c.manifest.Partitions[n], source.Broker, earlier[n])
			if errors.As(err, new(readError)) {
				c.failed.LoadOrStore(source.Broker, err)
				return nil
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for _, err := range c.failed.Range {
		return err.(error)
	}
	return nil
}

// outline returns the manifest of the session, without blobs. Its id lacks the suffix of a history.
func (c *cut) outline(image *metadata.Image) (*Manifest, error) {
	s := c.session
	m := &Manifest{
		ID: fmt.Sprintf("%s-%.8s", s.TakenAt.UTC().Format(idTime), s.ClusterID), ClusterID: s.ClusterID,
		TakenAt: s.TakenAt, CreatedBy: c.Version, Modules: []Blob{}, Partitions: []Partition{},
		Copy: metadata.Lineage{Image: image}.Copy(), Directories: s.Directories, Aliases: s.Aliases, Merged: s.Merged,
	}
	m.noteTakeOver(metadata.Lineage{Image: image})
	if !idPattern.MatchString(m.ID) {
		return nil, fmt.Errorf("%w: cluster id %.64q", ErrBadResponse, s.ClusterID)
	}
	for _, p := range s.Partitions {
		t := image.TopicByID(metadata.TopicID(p.TopicID))
		if t == nil {
			return nil, fmt.Errorf("%w: unknown topic id %d", ErrBadResponse, p.TopicID)
		}
		m.Partitions = append(m.Partitions, Partition{
			Topic: t.Name, TopicID: p.TopicID, Number: p.Partition, Term: p.Term, Chunks: []Chunk{},
			StartOffset: p.StartOffset, CompactedEnd: p.CompactedEnd, EndOffset: p.EndOffset, TieredEnd: p.TieredEnd,
		})
	}
	return m, nil
}

// smallChunk is the size below which a partition's last chunk is read again, together with the records after it.
// Otherwise frequent backups would accumulate small objects.
const smallChunk = 256 << 10

// earlierCopy is what the previous backup or an earlier cut has of a partition.
type earlierCopy struct {
	unchanged []Chunk // that compaction, retention and tiering have not touched since
	reusable  []Chunk // the part of unchanged that need not be read again
}

// earlierCopies returns an element for each partition of the manifest.
func (c *cut) earlierCopies() []earlierCopy {
	previous := map[partitionKey]Partition{}
	if c.previous != nil {
		for _, p := range c.previous.Partitions {
			previous[c.previous.key(&p)] = p
		}
	}
	all := make([]earlierCopy, len(c.manifest.Partitions))
	for n, p := range c.manifest.Partitions {
		was := previous[c.manifest.key(&p)]
		if was.EndOffset > p.EndOffset {
			c.diverged.Store(true)
		}
		if copied, ok := c.copied.Load(c.manifest.key(&p)); ok {
			was = copied.(Partition)
		}
		for i, k := range was.Chunks {
			// A chunk from the local log may have aborted records that the state no longer lists.
			tieredSince := k.From < p.TieredEnd && k.To > min(was.TieredEnd, p.TieredEnd)
			if tieredSince || k.From < max(p.CompactedEnd, was.CompactedEnd) || k.To > p.EndOffset {
				continue
			}
			all[n].unchanged = append(all[n].unchanged, k)
			if c.has(k.Blob) && (k.Size >= smallChunk || i < len(was.Chunks)-1) {
				all[n].reusable = append(all[n].reusable, k)
			}
		}
	}
	return all
}

func (c *cut) estimate(earlier []earlierCopy) (bytes int64) {
	for n, p := range c.session.Partitions {
		for _, k := range earlier[n].reusable {
			p.Bytes -= k.Size
		}
		bytes += max(p.Bytes, 0)
	}
	return bytes
}

// newLoss describes missing records of a partition that had none in an earlier cut, which may be nil.
func (c *cut) newLoss(before *cut) error {
	for _, p := range c.manifest.Partitions {
		same := func(was Partition) bool {
			return was.TopicID == p.TopicID && was.Number == p.Number && len(was.Missing) > 0
		}
		if len(p.Missing) > 0 && (before == nil || !slices.ContainsFunc(before.manifest.Partitions, same)) {
			return fmt.Errorf("the tier store did not return records of %s", &p)
		}
	}
	return nil
}
