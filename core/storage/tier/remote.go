package tier

import (
	"context"
	"fmt"
	"path"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// prefetchBlocks is how far a sequential reader's blocks are loaded in advance.
const prefetchBlocks = 6

type partitionID struct {
	topic  uint64
	number int32
}

// Remote is one partition's part of a Store. It is safe for concurrent use.
type Remote struct {
	store *Store
	id    partitionID
	health
}

// Partition returns the part of a partition.
func (s *Store) Partition(topicID uint64, number int32) *Remote {
	return &Remote{store: s, id: partitionID{topicID, number}}
}

func topicDir(cluster string, topicID uint64) string { return fmt.Sprintf("%s/%d", cluster, topicID) }

func (r *Remote) dir(cluster string) string {
	return fmt.Sprintf("%s/%d", topicDir(cluster, r.id.topic), r.id.number)
}

// download bypasses the cache.
func (r *Remote) download(ctx context.Context, m Manifest, e Extent) (content, error) {
	return r.store.download(ctx, nil, r.objectName(m, e), e)
}

func (r *Remote) objectName(m Manifest, e Extent) string {
	return path.Join(r.dir(m.owner(e.Object)), e.Object.name())
}

// cached is cache.get for an extent.
func (r *Remote) cached(m Manifest, e Extent, prefetch bool) (lease, <-chan struct{}, error) {
	key := cacheKey{r.id, e.Object, e.Position}
	return r.store.cache.get(key, int64(e.Length), prefetch, func(ctx context.Context, buffer []byte) (content, error) {
		c, err := r.store.download(ctx, buffer, r.objectName(m, e), e)
		if ctx.Err() == nil && r.noteRead(key, err) {
			r.store.Logger.Error("cannot read from the tier store", "topic_id", r.id.topic, "partition", r.id.number, "error", err)
		}
		return c, err
	})
}

// await is cached that waits for the download. It returns the children of an index.
func (r *Remote) await(ctx context.Context, m Manifest, e Extent) ([]Extent, error) {
	for {
		l, again, err := r.cached(m, e, false)
		if again == nil {
			l.release()
			return l.children, err
		}
		select {
		case <-again:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// find returns the block that has an offset of the manifest, without loading the block itself.
func (r *Remote) find(m Manifest, offset int64, prefetch bool) (Extent, <-chan struct{}, error) {
	for e := from(m.Extents, offset)[0]; ; {
		if e.Level == levelBlock {
			return e, nil, nil
		}
		index, again, err := r.cached(m, e, prefetch)
		if again != nil || err != nil {
			return e, again, err
		}
		e = from(index.children, offset)[0]
	}
}

// block returns the block that has an offset of the manifest, with its entries, which the caller releases.
func (r *Remote) block(m Manifest, offset int64) (_ Extent, entries lease, again <-chan struct{}, _ error) {
	e, again, err := r.find(m, offset, false)
	if again == nil && err == nil {
		entries, again, err = r.cached(m, e, false)
	}
	return e, entries, again, err
}

func (r *Remote) prefetch(m Manifest, offset, end int64) {
	for n := 0; n < prefetchBlocks && offset < end; n++ {
		e, again, err := r.find(m, offset, true)
		if again != nil || err != nil {
			return
		}
		_, _, _ = r.cached(m, e, true) // the reader that needs the block gets its error
		offset = e.To
	}
}

// Covers reports whether the manifest has an offset.
func (m Manifest) Covers(offset int64) bool {
	return len(m.Extents) > 0 && m.Extents[0].From <= offset && offset < m.End()
}

// Loading starts to load the block with an offset that the manifest covers. It returns nil if Read would return records
// or an error, and otherwise a channel after which to try again.
func (r *Remote) Loading(m Manifest, offset int64) <-chan struct{} {
	_, entries, again, _ := r.block(m, offset)
	entries.release()
	return again
}

// Read appends the batches from the one that has offset, which the manifest covers, up to end and maxBytes, but at least
// one. It does not wait: while the block is loading it appends nothing. Markers and gaps are included.
func (r *Remote) Read(dst []byte, m Manifest, offset, end int64, maxBytes int) ([]byte, error) {
	had, full := len(dst), false
	for end = min(end, m.End()); offset < end && !full; {
		e, entries, again, err := r.block(m, offset)
		if again != nil || err != nil {
			if len(dst) > had {
				return dst, nil // the next read meets the error
			}
			return dst, err
		}
		vfs.BeforeTransfer(int64(min(len(entries.block), maxBytes)))
		err = eachBatch(entries.block, offset, func(b record.Batch) bool {
			if full = b.BaseOffset() >= end || len(dst) > had && len(dst)-had+len(b) > maxBytes; !full {
				dst, offset = append(dst, b...), b.NextOffset()
			}
			return !full
		})
		if entries.release(); err == nil && !full && offset < e.To {
			err = fmt.Errorf("%w: the block ends at offset %d, not %d", ErrFormat, offset, e.To)
		}
		if err != nil {
			return dst[:had], err
		}
		if offset-e.From > (e.To-e.From)/4 { // not for a lookup of one batch at the start of a block
			r.prefetch(m, e.To, end)
		}
	}
	return dst, nil
}

// eachBatch visits the batches of a block that end after an offset, until visit returns false.
func eachBatch(entries []byte, offset int64, visit func(record.Batch) bool) error {
	for e, err := range log.ExportedEntries(entries) {
		if err != nil {
			return err
		}
		if e.NextOffset <= offset {
			continue
		}
		for b, err := range record.All(e.Data) {
			if err != nil || b.NextOffset() > offset && !visit(b) {
				return err
			}
		}
	}
	return nil
}

// Export appends the entries that have offsets in a range, like log.Pinned.Export. The manifest covers the range.
func (r *Remote) Export(ctx context.Context, dst []byte, m Manifest, x log.ExportRange) ([]byte, error) {
	for had, offset, full := len(dst), x.From, false; offset < x.To && !full; {
		block, entries, again, err := r.block(m, offset)
		if again != nil {
			_, err = r.await(ctx, m, block)
		}
		if err != nil {
			return dst[:had], err
		}
		if again != nil {
			continue
		}
		r.prefetch(m, block.To, x.To)
		for e, failure := range log.ExportedEntries(entries.block) {
			if before := len(dst); failure == nil && e.NextOffset > offset && e.BaseOffset < x.To {
				dst = log.AppendExported(dst, e)
				full = x.Full(e.NextOffset, len(dst)-before, len(dst)-had)
			}
			if err = failure; err != nil || full {
				break
			}
		}
		if entries.release(); err != nil {
			return dst[:had], err
		}
		offset = block.To
	}
	return dst, nil
}

// OffsetForTime returns the start of the first block within [start, end) that has a timestamp of at least ms.
func (r *Remote) OffsetForTime(ctx context.Context, m Manifest, start, end, ms int64) (offset int64, found bool, _ error) {
	var search func([]Extent) error
	search = func(extents []Extent) error {
		for _, e := range from(extents, start) {
			switch {
			case found || e.From >= end:
				return nil
			case e.MaxTimestamp < ms || e.MaxTimestamp == noTime:
			case e.Level == levelBlock:
				offset, found = max(e.From, start), true
			default:
				children, err := r.await(ctx, m, e)
				if err == nil {
					err = search(children)
				}
				if err != nil {
					return err
				}
			}
		}
		return nil
	}
	err := search(m.Extents)
	return offset, found, err
}

// verify reads, past the cache, the index of each object that has offsets in [start, end).
func (r *Remote) verify(ctx context.Context, m Manifest, extents []Extent, start, end int64) error {
	for _, e := range from(extents, start) {
		if e.From >= end {
			break
		}
		index, err := r.download(ctx, m, e)
		if err == nil && e.Level > levelObject {
			err = r.verify(ctx, m, index.children, start, end)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// holds reports whether an object is part of the manifest's tree.
func (r *Remote) holds(ctx context.Context, m Manifest, id ObjectID) (bool, error) {
	for extents := from(m.Extents, id.From); len(extents) > 0; {
		if e := extents[0]; e.Object == id || e.Level == levelObject {
			return e.Object == id, nil
		}
		children, err := r.await(ctx, m, extents[0])
		if err != nil {
			return true, err
		}
		extents = from(children, id.From)
	}
	return false, nil
}
