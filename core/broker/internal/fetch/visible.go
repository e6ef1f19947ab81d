package fetch

import (
	"context"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

const (
	// maxSearchTime bounds a search of a view, so that the response precedes the client's timeout.
	maxSearchTime = 15 * time.Second
	// searchBytes is the size of one read of a search.
	searchBytes = 256 << 10
	// firstWindow is the number of offsets at the end of a view in which the search for its newest record starts.
	firstWindow = 1024
)

// FirstRecord returns the offset of the first record in a fetched partition that is not before from. If there is none,
// it returns the offset that the fetch has scanned to.
func FirstRecord(
	ctx context.Context, unpack *record.Budget, p *FetchedPartition, from int64,
) (offset int64, found bool, err error) {
	offset = p.NextOffset
	err = visitRecords(ctx, unpack, p.Batches, from, func(r partition.Found) bool {
		offset, found = r.Offset, true
		return false
	})
	return offset, found, err
}

// visitRecords passes the records of some batches, starting at an offset, to visit until it returns false.
func visitRecords(
	ctx context.Context, unpack *record.Budget, batches []byte, from int64, visit func(partition.Found) bool,
) error {
	u := request.Unpackers.Get().(*record.Unpacker)
	defer request.Unpackers.Put(u)
	for b, err := range record.All(batches) {
		if err == nil {
			err = u.Decode(ctx, unpack, b)
		}
		if err != nil {
			return errcode.From(err).InStorage()
		}
		more := true
		for i := 0; more && i < len(u.Records); i++ {
			if offset := b.BaseOffset() + int64(u.Records[i].OffsetDelta); offset >= from {
				more = visit(partition.Found{Offset: offset, Timestamp: u.Records[i].Timestamp})
			}
		}
		if u.Release(); !more {
			break
		}
	}
	return nil
}

// viewSearch looks up records by time in a partition of a view. The source's time index narrows the search, and the
// view's pipeline decides which records count.
type viewSearch struct {
	Target
	reader *Reader
	unpack *record.Budget
	source partition.Reader
	until  time.Time
}

// first returns the first visible record whose timestamp is at least ms. If the time runs out, it returns the offset
// that it has reached, from which a consumer receives the same records.
func (s viewSearch) first(ctx context.Context, ms int64) (partition.Found, error) {
	end := s.source.End()
	start, err := s.source.First(ctx, ms)
	if err != nil || start.Offset < 0 {
		return start, err
	}
	found := partition.Found{Offset: -1, Timestamp: -1}
	reached, err := s.scan(ctx, start.Offset, end, ms, func(r partition.Found) bool {
		if r.Timestamp >= ms {
			found = r
		}
		return found.Offset < 0
	})
	if found.Offset < 0 && reached < end {
		found = partition.Found{Offset: reached, Timestamp: ms}
	}
	return found, err
}

// newest returns the first visible record with the greatest timestamp. It reads growing windows from the end backward,
// until the source has no earlier record that could be as new as the best one.
func (s viewSearch) newest(ctx context.Context) (partition.Found, error) {
	best := partition.Found{Offset: -1, Timestamp: -1}
	keepBest := func(r partition.Found) bool {
		if r.Timestamp > best.Timestamp || r.Timestamp == best.Timestamp && r.Offset < best.Offset {
			best = r
		}
		return true
	}
	start, end := s.source.Bounds().LogStart, s.source.End()
	for window := int64(firstWindow); start < end; window = min(2*window, math.MaxInt32) {
		from := max(start, end-window)
		reached, err := s.scan(ctx, from, end, -1, keepBest)
		if err != nil {
			return best, err
		}
		if reached < end {
			return best, errcode.New(errcode.RequestTimedOut,
				"the search for the newest record of view %s/%d took more than %v", s.Topic, s.Partition, maxSearchTime)
		}
		if end = from; best.Offset >= 0 {
			rival, err := s.source.First(ctx, best.Timestamp)
			if err != nil || rival.Offset < 0 {
				return best, err
			}
			start = rival.Offset
		}
	}
	return best, nil
}

// scan visits the visible records from one offset to at least another, until visit returns false or the time runs out.
// It returns the offset that it has reached. A record at which the view stops is visited with the timestamp unknown.
func (s viewSearch) scan(ctx context.Context, at, end, unknown int64, visit func(partition.Found) bool) (int64, error) {
	for more := true; more && at < end && time.Now().Before(s.until); {
		if err := ctx.Err(); err != nil {
			return at, err
		}
		resp, err := s.reader.fetch(ctx, FetchRequest{Partitions: []FetchPartition{
			{Topic: s.Topic, Partition: s.Partition, Offset: at, MaxBytes: searchBytes},
		}})
		if err != nil {
			return at, err
		}
		switch p := &resp.Partitions[0]; {
		case IsOutOfRange(p) && at < p.LogStartOffset: // retention has overtaken the search
			at = p.LogStartOffset
		case transform.IsViewStop(p.Err):
			more = visit(partition.Found{Offset: at, Timestamp: unknown})
			at++
		case p.Err != nil:
			err = p.Err
		default:
			err = visitRecords(ctx, s.unpack, p.Batches, at, func(r partition.Found) bool {
				more = visit(r)
				return more
			})
			at = p.NextOffset
		}
		if resp.Release(); err != nil {
			return at, err
		}
	}
	return at, nil
}
