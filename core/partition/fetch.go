package partition

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Bounds is where a partition's readable records begin and end.
type Bounds struct {
	LogStart int64
	// HighWatermark is exclusive. It does not pass the beginning of an open transaction: it is Kafka's last stable offset.
	HighWatermark int64
}

// Bounds is safe for concurrent use. The two are read one after the other: LogStart may already have
// moved past a HighWatermark that was read before, never past the true one.
func (p *Partition) Bounds() Bounds {
	return Bounds{HighWatermark: p.stable.Load(), LogStart: p.logStart.Load()}
}

// Fetched is the outcome of a read.
type Fetched struct {
	Batches []byte // dst with whole record batches appended
	Bounds
	// Next is the offset to ask for next. It may lie behind the last batch, as compaction and transactions leave gaps.
	Next int64
}

// Fetch appends to dst whole committed batches, beginning with the one that holds offset, up to
// maxBytes but at least one. Markers and aborted records are left out, which may be all that was read.
// From the high watermark to the end of the log it appends nothing. OFFSET_OUT_OF_RANGE carries
// both bounds; SHUTTING_DOWN, or UNKNOWN_TOPIC_OR_PARTITION when it was deleted, once it is closing. Safe
// for concurrent use; never blocks on writers.
func (p *Partition) Fetch(dst []byte, offset int64, maxBytes int) (Fetched, error) {
	return p.fetch(dst, offset, maxBytes, math.MaxInt64)
}

// fetch reads below the high watermark that it returns, and below end, where an entry ends.
func (p *Partition) fetch(dst []byte, offset int64, maxBytes int, end int64) (Fetched, error) {
	b := p.Bounds()
	end = min(end, b.HighWatermark)
	f := Fetched{Batches: dst, Bounds: b, Next: offset}
	if !p.life.beginRead() {
		return f, p.refusal("fetch "+p.name, p.life.now())
	}
	defer p.life.readers.RUnlock()
	if offset < b.LogStart || offset > p.highWatermark.Load() {
		return f, p.outOfRange(offset, b)
	}
	for reads := 0; reads < maxEmptyReads && f.Next < end && len(f.Batches) == len(dst); reads++ {
		if err := p.readOn(&f, end, maxBytes); err != nil {
			return f, err
		}
	}
	return f, nil
}

// maxEmptyReads bounds how often one fetch reads on behind markers and aborted records.
const maxEmptyReads = 8

// readOn adds to f what is committed of one read of the log.
func (p *Partition) readOn(f *Fetched, end int64, maxBytes int) error {
	offset, had := f.Next, len(f.Batches)
	before := compactedEnd(p.log)
	transactional, err := p.readLog(f, end, maxBytes)
	if err != nil || !transactional {
		return err
	}
	err = p.keepCommitted(f, had, offset)
	// Compaction may have replaced the segment after the read, and dropped its aborted transactions from the state
	// before keepCommitted. The caller then reads again.
	if now := compactedEnd(p.log); now != before && offset < now {
		f.Batches, f.Next = f.Batches[:had], offset
	}
	return err
}

// readLog adds to f all batches of one read of the log, and reports whether any belongs to a transaction.
func (p *Partition) readLog(f *Fetched, end int64, maxBytes int) (transactional bool, err error) {
	offset, had := f.Next, len(f.Batches)
	out, err := p.log.Read(f.Batches, offset, end, maxBytes)
	if errors.Is(err, log.ErrOffsetOutOfRange) { // retention overtook us
		return false, p.outOfRange(offset, p.Bounds())
	}
	if err != nil {
		return false, p.readError(offset, err)
	}
	next := end // if all that was there has been compacted away
	for rest := out[had:]; len(rest) > 0; {
		var batch record.Batch
		if batch, rest, err = record.Split(rest); err != nil {
			return false, p.readError(offset, err)
		}
		next, transactional = batch.NextOffset(), transactional || batch.IsTransactional()
	}
	f.Batches, f.Next = out, next
	return transactional, nil
}

func (p *Partition) outOfRange(offset int64, b Bounds) error {
	return errcode.New(errcode.OffsetOutOfRange,
		"fetch %s: offset %d is not in the log, which begins at %d and ends before %d; use an offset in this range or earliest/latest",
		p.name, offset, b.LogStart, b.HighWatermark).
		With("log_start_offset", b.LogStart).With("high_watermark", b.HighWatermark)
}

func (p *Partition) readError(offset int64, err error) error {
	p.logger.Error("read failed", "partition", p.name, "offset", offset, "error", err)
	var damage *log.CorruptionError
	if errors.As(err, &damage) {
		p.damage.Store(damage)
		return errcode.New(errcode.CorruptMessage,
			"fetch %s at offset %d: the log on disk is damaged (%w); retry if the partition has other replicas, "+
				"which take over; otherwise verify the partition's log and restore the file from a backup",
			p.name, offset, err).InStorage()
	}
	return errcode.New(errcode.StorageFailed, "fetch %s at offset %d: %w", p.name, offset, err)
}

// Advanced returns a channel that is closed when the high watermark next moves past offset; it is
// closed already if it has. Callers wait on it together with their own end.
func (p *Partition) Advanced(offset int64) <-chan struct{} {
	p.waitMu.Lock()
	defer p.waitMu.Unlock()
	// A state that changes after this look is followed by endWaits, which takes waitMu.
	if p.stable.Load() > offset || p.life.now() >= closing {
		return closedChannel
	}
	if p.advanced == nil {
		p.advanced = make(chan struct{})
	}
	return p.advanced
}

var closedChannel = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// publish shows readers the new bounds and wakes those who wait. Only the applying goroutine calls it. The
// bounds only grow: the state of an installed snapshot may be older than what readers have seen, and its log
// start older than that of the log.
func (p *Partition) publish(next, stable, start int64) {
	p.waitMu.Lock()
	defer p.waitMu.Unlock()
	next = max(next, p.highWatermark.Load())
	p.highWatermark.Store(next)
	start = min(next, max(start, p.logStart.Load()))
	p.stable.Store(max(stable, start, p.stable.Load())) // earlier versions trimmed open transactions
	p.logStart.Store(start)
	if p.advanced != nil {
		close(p.advanced)
		p.advanced = nil
	}
}

// endWaits wakes all waiters when the partition has begun to end; none come after that.
func (p *Partition) endWaits() {
	p.waitMu.Lock()
	defer p.waitMu.Unlock()
	if p.advanced != nil {
		close(p.advanced)
		p.advanced = nil
	}
}

// OffsetForTime is the offset of the first record whose timestamp is not before t; the high watermark
// when there is none.
func (p *Partition) OffsetForTime(ctx context.Context, t time.Time) (int64, error) {
	end := p.Bounds().HighWatermark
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

func (p *Partition) lookUpTime(ms int64) (int64, bool, error) {
	if !p.life.beginRead() {
		return 0, false, p.refusal("fetch "+p.name, p.life.now())
	}
	defer p.life.readers.RUnlock()
	at, ok, err := p.log.OffsetForTime(ms)
	if err != nil {
		return 0, false, p.readError(at, err)
	}
	return at, ok, nil
}
