package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/log"
)

// partitionCopy copies one partition. It reads chunks in order and stores them concurrently.
type partitionCopy struct {
	*creation
	p      *Partition
	query  api.BackupRead
	writes *errgroup.Group

	mu sync.Mutex // covers p.Chunks
}

// copyPartition fills p in. A failed read does not cancel the writes, so that the next cut can use their chunks.
func (c *cut) copyPartition(ctx context.Context, p *Partition, broker string, earlier earlierCopy) error {
	writes, ctx := errgroup.WithContext(ctx)
	pc := &partitionCopy{creation: c.creation, p: p, writes: writes, query: api.BackupRead{
		Session: c.session.ID, Broker: broker, TopicID: int64(p.TopicID), Partition: p.Number,
	}}
	reused, err := pc.confirm(ctx, earlier)
	confirmed := err == nil
	if confirmed {
		p.Chunks = append(p.Chunks, reused...)
		if err = pc.copyState(ctx); err == nil {
			err = pc.copyRecords(ctx, reused)
		}
	}
	err = cmp.Or(writes.Wait(), err)
	slices.SortFunc(p.Chunks, func(a, b Chunk) int { return cmp.Compare(a.From, b.From) })
	if confirmed {
		c.copied.Store(c.manifest.key(p), *p)
	}
	if err != nil {
		return fmt.Errorf("back up %s: %w", p, err)
	}
	return nil
}

// confirm returns the chunks that may be reused. If the partition still has the last entry of a chunk, it has all
// earlier ones. Offsets are reused after records were lost, for example when a broker's disk was reverted.
func (c *partitionCopy) confirm(ctx context.Context, earlier earlierCopy) ([]Chunk, error) {
	for _, k := range slices.Backward(earlier.unchanged) {
		now, _, err := c.fetch(ctx, nil, k.To-1, k.To)
		switch {
		case c.lost(err, k.To-1):
			continue
		case c.unavailable(ctx, err, k.To-1):
			return nil, nil
		case err != nil:
			return nil, err
		case now.To != k.To || now.LastTerm != k.LastTerm || now.LastAppendedAt != k.LastAppendedAt:
			c.diverged.Store(true)
			return nil, nil
		}
		return slices.DeleteFunc(earlier.reusable, func(later Chunk) bool { return later.To > k.To }), nil
	}
	return nil, nil
}

func (c *partitionCopy) copyState(ctx context.Context) error {
	q := c.query
	q.State = true
	state, err := c.Source.Read(ctx, nil, q)
	if err != nil {
		return readError{err}
	}
	c.writes.Go(func() (err error) {
		c.p.State, err = c.write(ctx, state, blobOf)
		return err
	})
	return nil
}

// copyRecords copies all that the reused chunks lack.
func (c *partitionCopy) copyRecords(ctx context.Context, reused []Chunk) error {
	if err := c.copyRange(ctx, c.p.StartOffset, c.p.CompactedEnd); err != nil {
		return err
	}
	next := c.p.CompactedEnd
	for _, k := range reused {
		if err := c.copyRange(ctx, next, k.From); err != nil {
			return err
		}
		next = k.To
	}
	return c.copyRange(ctx, next, c.p.EndOffset)
}

// fetch reads the first chunk of a range. The chunk has no Blob yet.
func (c *partitionCopy) fetch(ctx context.Context, dst []byte, from, to int64) (Chunk, []byte, error) {
	q, k := c.query, Chunk{From: from, To: from}
	q.From, q.To = from, to
	data, err := c.Source.Read(ctx, dst, q)
	if err != nil {
		return k, nil, readError{err}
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
		next, err := c.copyChunk(ctx, from, to)
		if c.lost(err, from) {
			next, err = c.salvage(ctx, from, min(to, c.p.TieredEnd), err)
		}
		if c.unavailable(ctx, err, next) {
			next, err = c.skip(next, min(to, c.p.TieredEnd), err), nil
		}
		if err != nil {
			return err
		}
		from = next
	}
	return nil
}

// copyChunk copies the first chunk of a range. It returns the offset at which to continue, also after an error.
func (c *partitionCopy) copyChunk(ctx context.Context, from, to int64) (int64, error) {
	buffer, err := c.buffers.take(ctx)
	if err != nil {
		return from, err
	}
	k, data, err := c.fetch(ctx, buffer, from, to)
	if err != nil {
		c.buffers.put(nil) // a request that timed out may still write to the buffer
		return from, err
	}
	if len(data) == 0 { // compaction has removed the rest; Partition.check refuses any other gap
		c.buffers.put(data)
		return to, nil
	}
	c.writes.Go(func() (err error) {
		stored := k
		if stored.Blob, err = c.write(ctx, data, chunkBlobOf); err == nil {
			c.add(stored)
			c.buffers.put(data)
		}
		return err
	})
	return k.To, nil
}

func (c *partitionCopy) add(k Chunk) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.p.Chunks = append(c.p.Chunks, k)
}

// lost reports whether a read at an offset failed because an object in the tier store is missing or damaged.
func (c *partitionCopy) lost(err error, offset int64) bool {
	return offset < c.p.TieredEnd && codeOf(err) == errcode.CorruptMessage
}

// unavailable reports whether a read at an offset failed because the tier store does not respond.
func (c *partitionCopy) unavailable(ctx context.Context, err error, offset int64) bool {
	if offset >= c.p.TieredEnd || ctx.Err() != nil || !errors.As(err, new(readError)) {
		return false
	}
	return codeOf(err) == errcode.TierUnavailable || codeOf(err) == errcode.RequestTimedOut
}

// salvage follows a read of [from, to) that met a lost object. It copies the records before the object, notes the loss,
// and returns the offset at which to continue, also after an error.
func (c *partitionCopy) salvage(ctx context.Context, from, to int64, cause error) (int64, error) {
	for failing := to; failing-from > 1; { // a read from from up to failing fails
		middle := from + (failing-from)/2
		next, err := c.copyChunk(ctx, from, middle)
		switch {
		case c.lost(err, from):
			failing, cause = middle, err
		case err != nil || next >= failing:
			return next, err
		}
		from = next
	}
	// The steps grow slowly, so that intact objects between two lost ones are found.
	bad, good := from, to
	for step := int64(1); good-bad > 1; step += 1 + step/8 {
		probe := min(bad+step, bad+(good-bad)/2)
		if _, _, err := c.fetch(ctx, nil, probe, probe+1); c.lost(err, probe) {
			bad = probe
		} else if err != nil {
			return from, err
		} else {
			good = probe
		}
	}
	return c.skip(from, good, cause), nil
}

// skip notes that a range cannot be read, and returns its end.
func (c *partitionCopy) skip(from, to int64, cause error) int64 {
	c.p.Missing = append(c.p.Missing, Missing{From: from, To: to, Reason: cause.Error()})
	return to
}
