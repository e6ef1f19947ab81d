package partition

import (
	"errors"
	"log/slog"
	"math"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Fetched is the outcome of a read.
type Fetched struct {
	Batches []byte // dst with whole record batches appended
	Bounds
	// Next is the offset to ask for next. It may lie behind the last batch, as compaction and transactions leave gaps.
	Next int64
	// Pending says that the records at Next are being loaded from the tier store. Advanced tells when to fetch again.
	Pending bool
}

// reader reads records and leader epochs from the log, and remembers the damage that it finds. Partition exposes it for
// committed records, and Reader for either isolation level. Safe for concurrent use.
type reader struct {
	name    string
	logger  *slog.Logger
	life    *life
	replica *replica.Replica
	log     *log.Log
	members *membership
	marks   *watermarks
	machine *machine
	durable *durable
	archive *archiveState
	config  *atomic.Pointer[Config]

	damage atomic.Pointer[log.CorruptionError] // see Damage
}

// Fetch appends to dst whole committed batches, beginning with the one that holds offset, up to
// maxBytes but at least one. Markers and aborted records are left out, which may be all that was read.
// From the high watermark to the end of the log it appends nothing. OFFSET_OUT_OF_RANGE carries
// both bounds; SHUTTING_DOWN, or UNKNOWN_TOPIC_OR_PARTITION when it was deleted, once it is closing. Safe
// for concurrent use; never blocks on writers.
func (r *reader) Fetch(dst []byte, offset int64, maxBytes int) (Fetched, error) {
	return r.fetch(dst, offset, maxBytes, math.MaxInt64, false)
}

// FetchDurable is Fetch of the records below DurableEnd: between that and the high watermark it appends nothing. It
// includes the control batches that belong to no transaction: the ticks of derivations.
func (r *reader) FetchDurable(dst []byte, offset int64, maxBytes int) (Fetched, error) {
	return r.fetch(dst, offset, maxBytes, r.durable.DurableEnd(), true)
}

// fetch reads below the high watermark that it returns, and below end, where an entry ends.
func (r *reader) fetch(dst []byte, offset int64, maxBytes int, end int64, ticks bool) (Fetched, error) {
	b := r.marks.Bounds()
	end = min(end, b.HighWatermark)
	f := Fetched{Batches: dst, Bounds: b, Next: offset}
	if err := r.config.Load().refuseRestoring(r.name); err != nil {
		return f, err
	}
	if !r.life.beginRead() {
		return f, r.members.refusal("fetch "+r.name, r.life.now())
	}
	defer r.life.readers.RUnlock()
	if offset < b.LogStart || offset > r.marks.highWatermark.Load() {
		return f, r.outOfRange(offset, b)
	}
	for reads := 0; reads < maxEmptyReads && f.Next < end && len(f.Batches) == len(dst) && !f.Pending; reads++ {
		if err := r.readOn(&f, end, maxBytes, ticks); err != nil {
			return f, err
		}
	}
	return f, nil
}

// fetchUncommitted reads up to the high watermark, including markers and open and aborted transactions.
func (r *reader) fetchUncommitted(dst []byte, offset int64, maxBytes int) (Fetched, error) {
	f := Fetched{Batches: dst, Bounds: r.marks.Bounds(), Next: offset}
	if err := r.config.Load().refuseRestoring(r.name); err != nil {
		return f, err
	}
	if !r.life.beginRead() {
		return f, r.members.refusal("fetch "+r.name, r.life.now())
	}
	defer r.life.readers.RUnlock()
	var err error
	switch end := r.marks.highWatermark.Load(); {
	case offset < f.LogStart || offset > end:
		err = r.outOfRange(offset, f.Bounds)
	case offset < end:
		_, err = r.readLog(&f, end, maxBytes)
	}
	return f, err
}

// maxEmptyReads bounds how often one fetch reads on behind markers and aborted records.
const maxEmptyReads = 8

// readOn adds to f what is committed of one read of the log.
func (r *reader) readOn(f *Fetched, end int64, maxBytes int, ticks bool) error {
	offset, had := f.Next, len(f.Batches)
	before := compactedEnd(r.log)
	mayHide, err := r.readLog(f, end, maxBytes)
	if err != nil || !mayHide {
		return err
	}
	err = r.keepCommitted(f, had, offset, ticks)
	// Compaction may have replaced the segment after the read, and dropped its aborted transactions from the state
	// before keepCommitted. The caller then reads again.
	if now := compactedEnd(r.log); now != before && offset < now {
		f.Batches, f.Next = f.Batches[:had], offset
	}
	return err
}

// readLog adds to f all batches of one read of the log, and reports whether any is transactional or a control batch.
func (r *reader) readLog(f *Fetched, end int64, maxBytes int) (mayHide bool, err error) {
	offset, had := f.Next, len(f.Batches)
	out, err := r.log.Read(f.Batches, offset, end, maxBytes)
	if errors.Is(err, log.ErrOffsetOutOfRange) {
		if out, err = r.readRemote(f.Batches, offset, end, maxBytes); err != nil || len(out) == had {
			f.Pending = err == nil
			return false, err
		}
	}
	if err != nil {
		return false, r.readError(offset, err)
	}
	next := end // if all that was there has been compacted away
	for rest := out[had:]; len(rest) > 0; {
		var batch record.Batch
		if batch, rest, err = record.Split(rest); err != nil {
			return false, r.readError(offset, err)
		}
		next, mayHide = batch.NextOffset(), mayHide || batch.IsTransactional() || batch.IsControl()
	}
	f.Batches, f.Next = out, next
	return mayHide, nil
}

func (r *reader) outOfRange(offset int64, b Bounds) error {
	return errcode.New(errcode.OffsetOutOfRange,
		"fetch %s: offset %d is not in the log, which begins at %d and ends before %d; use an offset in this range or earliest/latest",
		r.name, offset, b.LogStart, b.HighWatermark).
		With("log_start_offset", b.LogStart).With("high_watermark", b.HighWatermark)
}

func (r *reader) readError(offset int64, err error) error {
	r.logger.Error("read failed", "partition", r.name, "offset", offset, "error", err)
	if r.noteDamage(err) {
		return errcode.New(errcode.CorruptMessage,
			"fetch %s at offset %d: the log on disk is damaged (%w); retry if the partition has other replicas, "+
				"which take over; otherwise verify the partition's log and restore the file from a backup",
			r.name, offset, err).InStorage()
	}
	return errcode.New(errcode.StorageFailed, "fetch %s at offset %d: %w", r.name, offset, err)
}

func (r *reader) lookUpTime(ms int64) (int64, bool, error) {
	if !r.life.beginRead() {
		return 0, false, r.members.refusal("fetch "+r.name, r.life.now())
	}
	defer r.life.readers.RUnlock()
	at, ok, err := r.log.OffsetForTime(ms)
	if err != nil {
		return 0, false, r.readError(at, err)
	}
	return at, ok, nil
}
