package partition

import (
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// Reader reads a partition at an isolation level. It is safe for concurrent use.
type Reader struct {
	*Partition
	// Uncommitted reads the whole replicated log, including markers and open and aborted transactions.
	Uncommitted bool
}

// End is the offset after the last one that the reader can see.
func (r Reader) End() int64 {
	if r.Uncommitted {
		return r.watermarks.highWatermark.Load()
	}
	return r.watermarks.stable.Load()
}

// CheckComplete fails while a restore fills the partition, whose end is then an arbitrary old offset.
func (r Reader) CheckComplete() error { return r.config.Load().refuseRestoring(r.Name()) }

// Fetch is Partition.Fetch up to End.
func (r Reader) Fetch(dst []byte, offset int64, maxBytes int) (Fetched, error) {
	if !r.Uncommitted {
		return r.Partition.Fetch(dst, offset, maxBytes)
	}
	return r.reader.fetchUncommitted(dst, offset, maxBytes)
}

// Advanced returns a channel that is closed when End may have moved past offset.
func (r Reader) Advanced(offset int64) <-chan struct{} {
	if loading := r.reader.loading(offset); loading != nil {
		return loading
	}
	changed := r.watermarks.Advanced(offset)
	if r.End() > offset { // a later change closes the channel
		return closedChannel
	}
	return changed
}

// EpochAt returns the leader epoch of the batch that has an offset, else of the next batch, else the current one.
func (r Reader) EpochAt(offset int64) (int32, error) { return r.reader.epochAt(offset) }

// Found is a record that was looked up by time.
type Found struct {
	Offset    int64 // -1: there is none
	Timestamp int64 // ms since 1970; -1 without a record
}

var notFound = Found{-1, -1}

// First returns the first record whose timestamp is at least ms.
func (r Reader) First(ctx context.Context, ms int64) (Found, error) {
	start, end := r.Bounds().LogStart, r.End()
	at, ok, err := r.reader.lookUpTime(ms)
	if err != nil {
		return notFound, err
	}
	// The remote records come second, so that none is missed if the local start moves meanwhile.
	remote, isRemote, err := r.reader.lookUpRemoteTime(ctx, ms)
	if err != nil || !ok && !isRemote {
		return notFound, err
	}
	if isRemote {
		at = remote
	}
	// The log knows batches; the record is found by reading on from there.
	var dec record.Decoder
	var records []record.Record
	for at = max(at, start); at < end; {
		if err := ctx.Err(); err != nil {
			return notFound, err
		}
		f, err := r.Fetch(nil, at, 64<<10)
		if err != nil {
			return notFound, err
		}
		for batch, err := range record.All(f.Batches) {
			if err != nil {
				return notFound, r.reader.readError(at, err)
			}
			if batch.MaxTimestamp() < ms || batch.IsControl() {
				continue
			}
			if records, err = dec.Decode(batch, records[:0]); err != nil {
				return notFound, r.reader.readError(at, err)
			}
			for _, rec := range records {
				if offset := batch.BaseOffset() + int64(rec.OffsetDelta); rec.Timestamp >= ms && offset >= start {
					return Found{offset, rec.Timestamp}, nil
				}
			}
		}
		if at = f.Next; f.Pending {
			select {
			case <-r.Advanced(at):
			case <-ctx.Done():
			}
		}
	}
	return notFound, nil
}

// Newest returns the first record with the greatest timestamp.
func (r Reader) Newest(ctx context.Context) (Found, error) {
	best := notFound
	for high := int64(math.MaxInt64 - 1); best.Timestamp < high; { // no record is after high
		ms := high - int64((uint64(high-best.Timestamp)-1)/2)
		found, err := r.First(ctx, ms)
		switch {
		case err != nil:
			return notFound, err
		case found == notFound:
			high = ms - 1
		default:
			best = found
		}
	}
	return best, nil
}

// OffsetForTime is the offset of the first record whose timestamp is not before t; the high watermark
// when there is none.
func (p *Partition) OffsetForTime(ctx context.Context, t time.Time) (int64, error) {
	end := p.watermarks.Bounds().HighWatermark
	ms := t.Add(time.Millisecond - 1).UnixMilli() // records know whole milliseconds: none is before t
	found, err := Reader{Partition: p}.First(ctx, ms)
	switch {
	case err != nil:
		return 0, err
	case found == notFound:
		return end, nil
	}
	return found.Offset, nil
}
