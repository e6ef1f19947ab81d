package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/raftstore/log"
)

// smallChunk is the size below which a partition's last chunk is read again, together with the records after it.
// Otherwise frequent backups would accumulate small objects.
const smallChunk = 256 << 10

// CreateOptions configure Create.
type CreateOptions struct {
	Source  Source
	Version string // of this program
	// Full reads and writes every chunk again, instead of trusting those in the store.
	Full bool
}

// Created describes a new backup.
type Created struct {
	*Manifest
	ReadBytes    int64 // from the cluster
	WrittenBytes int64 // to the store
}

// creation is one call of Create.
type creation struct {
	*Repository
	CreateOptions
	session *api.BackupSession
	stored  inventory // before the backup; immutable
	written sync.Map  // set of Blob
	buffers buffers

	readBytes, writtenBytes atomic.Int64
}

// Create takes a backup.
func (r *Repository) Create(ctx context.Context, o CreateOptions) (*Created, error) {
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	held, err := acquire(ctx, r.Store, backupLock, pruneLock)
	if err != nil {
		return nil, err
	}
	defer held.release(ctx)
	c := &creation{Repository: r, CreateOptions: o, buffers: newBuffers()}
	if !o.Full {
		if c.stored, err = r.inventory(ctx); err != nil {
			return nil, err
		}
	}
	m, err := c.copyCluster(ctx)
	if err == nil {
		err = r.commit(ctx, m, held)
	}
	if err != nil {
		return nil, err
	}
	return &Created{m, c.readBytes.Load(), c.writtenBytes.Load()}, nil
}

// commit writes the manifest once all its chunks are durable.
func (r *Repository) commit(ctx context.Context, m *Manifest, held *lock) error {
	data, err := m.encode()
	if err != nil {
		return err
	}
	if err := r.Store.Flush(ctx, chunksDir); err != nil {
		return err
	}
	if err := errors.Join(m.check(), r.checkPresent(ctx, m), held.check()); err != nil {
		return err
	}
	if err := r.Store.Put(ctx, manifestName(m.ID), data); err != nil {
		return err
	}
	return r.Store.Flush(ctx, manifestsDir)
}

func (c *creation) copyCluster(ctx context.Context) (_ *Manifest, err error) {
	if c.session, err = c.Source.Begin(ctx); err != nil {
		return nil, err
	}
	defer keep(ctx, c.Source, c.session)()
	image, err := metadata.DecodeImage(c.session.Metadata)
	if err != nil {
		return nil, fmt.Errorf("this program cannot read the cluster's metadata; use the brokers' version: %w", err)
	}
	m, err := c.outline(image)
	if err != nil {
		return nil, err
	}
	earlier, err := c.reusable(ctx, m)
	if err != nil {
		return nil, err
	}
	c.start(c.estimate(earlier))
	if m.Metadata, err = c.write(ctx, c.session.Metadata, blobOf); err != nil {
		return nil, err
	}
	if err := c.copyModules(ctx, m, image); err != nil {
		return nil, err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(Parallelism)
	for n := range m.Partitions {
		g.Go(func() error {
			return c.copyPartition(ctx, &m.Partitions[n], c.session.Partitions[n].Broker, earlier[n])
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return m, m.covers(image)
}

// outline returns the manifest of the session, without blobs.
func (c *creation) outline(image *metadata.Image) (*Manifest, error) {
	s := c.session
	m := &Manifest{
		ID: fmt.Sprintf("%s-%.8s", s.TakenAt.UTC().Format(idTime), s.ClusterID), ClusterID: s.ClusterID,
		TakenAt: s.TakenAt, CreatedBy: c.Version, Modules: []Blob{}, Partitions: []Partition{},
	}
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

// reusable returns, for each partition of m, the stored chunks of the previous backup that compaction and retention
// have not touched.
func (c *creation) reusable(ctx context.Context, m *Manifest) ([][]Chunk, error) {
	chunks := make([][]Chunk, len(m.Partitions))
	previous, err := c.previous(ctx, m)
	if previous == nil {
		return chunks, err
	}
	type key struct {
		topic  uint64
		number int32
	}
	earlier := map[key]Partition{}
	for _, p := range previous.Partitions {
		earlier[key{p.TopicID, p.Number}] = p
	}
	for n, p := range m.Partitions {
		was := earlier[key{p.TopicID, p.Number}]
		if last := len(was.Chunks) - 1; last >= 0 && was.Chunks[last].Size < smallChunk {
			was.Chunks = was.Chunks[:last]
		}
		chunks[n] = slices.DeleteFunc(was.Chunks, func(k Chunk) bool {
			// A chunk from the local log may have aborted records that the state no longer lists.
			tieredSince := k.From < p.TieredEnd && k.To > min(was.TieredEnd, p.TieredEnd)
			return tieredSince || k.From < max(p.CompactedEnd, was.CompactedEnd) || k.To > p.EndOffset || !c.stored.has(k.Blob)
		})
	}
	return chunks, nil
}

// previous returns the newest readable backup of the same cluster, or nil.
func (c *creation) previous(ctx context.Context, m *Manifest) (*Manifest, error) {
	ids, err := c.IDs(ctx)
	for _, id := range slices.Backward(ids) {
		if err != nil || clusterOf(id) != clusterOf(m.ID) {
			continue
		}
		found, err := c.Manifest(ctx, id)
		if errors.Is(err, ErrDamaged) || errors.Is(err, ErrNewer) || err == nil && found.ClusterID != m.ClusterID {
			continue
		}
		return found, err
	}
	return nil, err
}

func (c *creation) estimate(earlier [][]Chunk) (bytes int64) {
	for n, p := range c.session.Partitions {
		for _, k := range earlier[n] {
			p.Bytes -= k.Size
		}
		bytes += max(p.Bytes, 0)
	}
	return bytes
}

// write stores a blob unless the store has it.
func (c *creation) write(ctx context.Context, data []byte, describe func([]byte) Blob) (Blob, error) {
	b := describe(data)
	if c.stored.has(b) {
		return b, nil
	}
	if _, duplicate := c.written.LoadOrStore(b, nil); duplicate { // if that write fails, so does the backup
		return b, nil
	}
	c.writtenBytes.Add(b.Size)
	return b, c.Store.Put(ctx, b.name(), data)
}

func (c *creation) copyModules(ctx context.Context, m *Manifest, image *metadata.Image) error {
	for _, hash := range moduleHashes(image) {
		b := Blob{SHA256: hash}
		if b.Size = c.stored[b.name()]; !hasModule(image, b) {
			wasm, err := c.Source.Module(ctx, hash)
			if err != nil {
				return fmt.Errorf("back up module %s: %w", hash, err)
			}
			if b, err = c.write(ctx, wasm, blobOf); err != nil {
				return err
			}
		}
		m.Modules = append(m.Modules, b)
	}
	return nil
}

// hasModule reports whether a module version has the blob's hash and size.
func hasModule(image *metadata.Image, b Blob) bool {
	return slices.ContainsFunc(image.Modules(), func(newest *metadata.Module) bool {
		return slices.ContainsFunc(image.ModuleVersions(newest.Name), func(m *metadata.Module) bool {
			return b == Blob{SHA256: m.SHA256, Size: m.Size}
		})
	})
}

// partitionCopy copies one partition. It reads chunks in order and stores them concurrently.
type partitionCopy struct {
	*creation
	query  api.BackupRead
	writes *errgroup.Group

	mu     sync.Mutex // covers chunks
	chunks []Chunk
}

func (c *creation) copyPartition(ctx context.Context, p *Partition, broker string, earlier []Chunk) error {
	writes, ctx := errgroup.WithContext(ctx)
	pc := &partitionCopy{creation: c, writes: writes, chunks: p.Chunks, query: api.BackupRead{
		Session: c.session.ID, Broker: broker, TopicID: int64(p.TopicID), Partition: p.Number,
	}}
	writes.Go(func() error {
		q := pc.query
		q.State = true
		state, err := c.Source.Read(ctx, nil, q)
		if err == nil {
			p.State, err = c.write(ctx, state, blobOf)
		}
		return err
	})
	writes.Go(func() error { return pc.copyRecords(ctx, p, earlier) })
	if err := writes.Wait(); err != nil {
		return fmt.Errorf("back up %s: %w", p, err)
	}
	slices.SortFunc(pc.chunks, func(a, b Chunk) int { return cmp.Compare(a.From, b.From) })
	p.Chunks = pc.chunks
	return nil
}

func (c *partitionCopy) copyRecords(ctx context.Context, p *Partition, earlier []Chunk) error {
	if err := c.copyRange(ctx, p.StartOffset, p.CompactedEnd); err != nil {
		return err
	}
	if len(earlier) > 0 {
		if same, err := c.hasHistory(ctx, earlier[len(earlier)-1]); err != nil {
			return err
		} else if !same {
			earlier = nil
		}
	}
	next := p.CompactedEnd
	for _, k := range earlier {
		if err := c.copyRange(ctx, next, k.From); err != nil {
			return err
		}
		c.add(k)
		next = k.To
	}
	return c.copyRange(ctx, next, p.EndOffset)
}

// hasHistory reports whether the partition still has the last entry of a chunk, and so all earlier ones. Offsets are
// reused after records were lost, for example when a broker was started from an old copy of its files.
func (c *partitionCopy) hasHistory(ctx context.Context, k Chunk) (bool, error) {
	now, _, err := c.fetch(ctx, nil, k.To-1, k.To)
	return now.To == k.To && now.LastTerm == k.LastTerm && now.LastAppendedAt == k.LastAppendedAt, err
}

// fetch reads the first chunk of a range. The chunk has no Blob yet.
func (c *partitionCopy) fetch(ctx context.Context, dst []byte, from, to int64) (Chunk, []byte, error) {
	q, k := c.query, Chunk{From: from, To: from}
	q.From, q.To = from, to
	data, err := c.Source.Read(ctx, dst, q)
	if err != nil {
		return k, nil, err
	}
	for e, err := range log.ExportedEntries(data) {
		if err != nil || e.NextOffset <= from {
			return k, nil, errors.Join(ErrBadResponse, err)
		}
		k.To, k.LastTerm, k.LastAppendedAt = e.NextOffset, e.Term, e.AppendedAt
	}
	c.readBytes.Add(int64(len(data)))
	return k, data, c.advance(ctx, len(data))
}

func (c *partitionCopy) copyRange(ctx context.Context, from, to int64) error {
	for from < to {
		buffer, err := c.buffers.take(ctx)
		if err != nil {
			return err
		}
		k, data, err := c.fetch(ctx, buffer, from, to)
		if err != nil {
			return err
		}
		if len(data) == 0 { // compaction has removed the rest; Partition.check refuses any other gap
			c.buffers.put(data)
			return nil
		}
		from = k.To
		c.writes.Go(func() (err error) {
			if k.Blob, err = c.write(ctx, data, chunkBlobOf); err == nil {
				c.add(k)
				c.buffers.put(data)
			}
			return err
		})
	}
	return nil
}

func (c *partitionCopy) add(k Chunk) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.chunks = append(c.chunks, k)
}
