package coordination

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/consume/queuestate"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

const (
	// A view runs on chunks that double in size, so that its work is proportional to the records that are consumed.
	firstViewChunk, maxViewChunk = 2, 512
	maxViewChunkBytes            = 1 << 20
	// maxViewScan is the time after which a slow view gets no further chunk, so that the queue stores its progress.
	maxViewScan = time.Second
)

// queueScratch is the reusable memory of a queueScanner.
type queueScratch struct {
	unpacker record.Unpacker
	result   pipeline.Result
}

var queueScratches = sync.Pool{New: func() any { return new(queueScratch) }}

// queueScanner visits the fetched records of a queue's topic. It runs the queue's view itself, because a fetch from a
// view transforms whole batches and does not distinguish a failure from a filter.
type queueScanner struct {
	queue  *queuestate.Queue
	logger *slog.Logger
	unpack *record.Budget
	visit  func(queuestate.Place, *record.Record) bool // see queues.Visit

	*queueScratch
	view    *transform.Pipeline // nil for a topic
	chunk   int                 // records in the next run of the view
	started time.Time
	warned  bool
}

// open acquires the queue's view, if any. It follows the fetch, so that no record passes through a view that was
// replaced before the record was written. It returns false if the queue's source is not being served.
func (s *queueScanner) open(ctx context.Context, r *fetch.Reader) (bool, error) {
	topic, v, err := r.Source(s.queue.Topic)
	for v != nil && !v.Permit.Admits() {
		if err := v.Permit.Wait(ctx); err != nil {
			return false, err
		}
		topic, v, err = r.Source(s.queue.Topic)
	}
	if served := err == nil && isSourceOf(s.queue, topic, v); !served {
		return false, nil
	}
	if v != nil {
		if v.Read.Err() != nil || v.Meta.Version < s.queue.Source.View || !v.Read.Acquire() {
			return false, v.Read.Err()
		}
		if err := v.Read.Busy(); err != nil {
			v.Read.Release()
			return false, err
		}
		s.view, s.unpack = v.Read, r.Guests.Of(&v.Guests).Unpack
	}
	s.queueScratch, s.chunk, s.started = queueScratches.Get().(*queueScratch), firstViewChunk, time.Now()
	return true, nil
}

func (s *queueScanner) close() {
	s.view.Release()
	queueScratches.Put(s.queueScratch)
}

// scan visits the records of batches from scan.From up to end, and records its progress in scan.
func (s *queueScanner) scan(ctx context.Context, batches []byte, scan *queuestate.Scan, end int64) error {
	for batch, err := range record.All(batches) {
		more := true
		if err == nil && !batch.IsControl() && batch.NextOffset() > scan.From && batch.BaseOffset() < end {
			more, err = s.scanBatch(ctx, batch, scan, end)
		}
		if err != nil {
			return fmt.Errorf("read partition %d at offset %d: %w", scan.Partition, scan.To, err)
		}
		if !more {
			return nil
		}
	}
	scan.To = end
	return nil
}

func (s *queueScanner) scanBatch(ctx context.Context, batch record.Batch, scan *queuestate.Scan, end int64) (bool, error) {
	if err := s.unpacker.Decode(ctx, s.unpack, batch); err != nil {
		return false, err
	}
	defer s.unpacker.Release()
	base := batch.BaseOffset()
	for records := s.unpacker.Records; len(records) > 0; {
		offset, n := base+int64(records[0].OffsetDelta), 1
		switch {
		case offset < scan.From || offset >= end:
		case s.view == nil:
			if !s.offer(scan, offset, &records[0]) {
				return false, nil
			}
		case !s.due(scan.Partition, offset):
			scan.Found, scan.To = append(scan.Found, offset), offset+1
		default:
			n = s.chunkLength(scan.Partition, base, records, end)
			if more, err := s.runView(ctx, scan, base, records[:n]); !more {
				return false, err
			}
		}
		records = records[n:]
	}
	return true, nil
}

// offer visits a record, and reports whether the scan continues.
func (s *queueScanner) offer(scan *queuestate.Scan, offset int64, r *record.Record) bool {
	if !s.visit(queuestate.Place{Partition: scan.Partition, Offset: offset}, r) {
		scan.To = offset
		return false
	}
	scan.Found, scan.To = append(scan.Found, offset), offset+1
	return true
}

func (s *queueScanner) due(partition int32, offset int64) bool {
	return s.queue.Need(queuestate.Place{Partition: partition, Offset: offset}, s.started.UnixMilli()) != queuestate.Nothing
}

// chunkLength returns how many leading records the view gets in its next run.
func (s *queueScanner) chunkLength(partition int32, base int64, records []record.Record, end int64) (n int) {
	for bytes := 0; n < min(len(records), s.chunk) && bytes < maxViewChunkBytes; n++ {
		if offset := base + int64(records[n].OffsetDelta); offset >= end || !s.due(partition, offset) {
			break
		}
		bytes += record.SizeAlone(&records[n])
	}
	s.chunk = min(s.chunk+n, maxViewChunk)
	return n
}

// runView visits the view's output for records, and reports whether the scan continues.
func (s *queueScanner) runView(ctx context.Context, scan *queuestate.Scan, base int64, in []record.Record) (bool, error) {
	input := pipeline.Input{Topic: s.queue.Topic, Partition: scan.Partition, BaseOffset: base, Records: in}
	out, err := fetch.RunView(ctx, s.view, input, &s.result)
	if err != nil {
		return false, err
	}
	for i, verdict := range s.result.Verdicts {
		switch offset := base + int64(in[i].OffsetDelta); {
		case out[i] == nil && !verdict.Discarded: // filtered out
			scan.To = offset + 1
		case !s.offer(scan, offset, out[i]):
			return false, nil
		case out[i] == nil && !s.warned:
			s.warned = true
			s.logger.Warn("the view of a queue rejected or failed on a record; it stays pending until the view is fixed",
				"view", s.queue.Topic, "partition", scan.Partition, "offset", offset,
				"module", s.view.StageName(verdict.Stage))
		}
	}
	return time.Since(s.started) < maxViewScan, nil
}
