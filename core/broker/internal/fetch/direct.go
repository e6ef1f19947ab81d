package fetch

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/record"
)

// Target is a partition of a topic or view that this broker must lead.
type Target struct {
	Topic       string
	Partition   int32
	LeaderEpoch int32 // the current one as the client knows it; negative skips the check
}

// DirectFetch reads partitions that this broker leads.
type DirectFetch struct {
	Partitions []DirectPartition
	MinBytes   int
	MaxBytes   int // of all partitions; only the first batch of the response may exceed it
	Wait       time.Duration
	// Uncommitted includes open and aborted transactions, except in views.
	Uncommitted bool
}

// DirectPartition is one partition of a DirectFetch.
type DirectPartition struct {
	Target
	Offset   int64
	MaxBytes int // a partition's first batch may exceed it
}

// Slice is what was read of a partition.
type Slice struct {
	Batches               []byte // no markers or empty batches; the last record is not before the offset
	LogStart, Stable, End int64  // a view ends at Stable
	Next                  int64  // the offset to ask for next
	// Gap says that the read advanced to Next without a record at Next-1. GapEpoch is the leader epoch there.
	Gap         bool
	GapEpoch    int32
	LeaderEpoch int32 // the current one; -1 if this broker does not lead
	Err         error
}

// DirectFetched answers a DirectFetch in its order.
type DirectFetched struct {
	Partitions []Slice
	Release    func() // ends the use of the batches
}

// maxWatched is below the limit of reflect.Select. Further partitions are read when the wait ends.
const maxWatched = 60_000

// directRead is one pass over the partitions of a DirectFetch.
type directRead struct {
	*Reader
	req     *DirectFetch
	unpack  *record.Budget
	allow   func(name string) error
	sources []source
	slices  []Slice
	resp    *FetchResponse
	bytes   int
	pass    pass
	final   bool // waiting would add nothing
}

// FetchDirect implements broker.Partitions.Fetch. unpack is the budget for decoding batches. allow authorizes a topic
// or view; it is asked on every pass, so a revocation during the wait counts.
func FetchDirect(
	ctx context.Context, r *Reader, unpack *record.Budget, allow func(name string) error, req DirectFetch,
) (_ DirectFetched, err error) {
	ctx, ph := r.Phases.Begin(ctx, request.PhaseFetch, "", request.AnyPartition)
	defer func() { ph.End(err) }()
	waiting, cancel := context.WithTimeout(ctx, req.Wait)
	defer cancel()
	for {
		d := directRead{Reader: r, req: &req, unpack: unpack, allow: allow}
		if err := d.read(ctx); err != nil {
			return DirectFetched{}, err
		}
		over := waiting.Err() != nil || r.Lifetime.Err() != nil
		if over || d.final || req.MinBytes <= 0 || d.pass.advanced && max(d.bytes, 1) >= req.MinBytes {
			r.Observer.Fetched(d.resp)
			return DirectFetched{Partitions: d.slices, Release: d.resp.Release}, nil
		}
		d.resp.Release()
		d.await(waiting)
	}
}

func (d *directRead) read(ctx context.Context) error {
	d.sources, d.slices = make([]source, len(d.req.Partitions)), make([]Slice, len(d.req.Partitions))
	defer closeSources(d.sources)
	share := d.open(ctx)
	answers := d.memoryFor(d.sources)
	share = answers.Clip(share)
	if share > 0 {
		if err := answers.Acquire(ctx, share); err != nil {
			return fmt.Errorf("fetch: %w", err)
		}
	}
	memory := newAnswerMemory(answers, len(d.sources))
	d.resp, memory.response.Held = &memory.response, share
	complete := false
	defer func() {
		if !complete { // a panic
			d.resp.Release()
		}
	}()
	d.pass = newPass(min(max(d.req.Wait, minScanTime), maxScanTime), d.sources)
	for i, p := range d.req.Partitions {
		room := min(max(d.req.MaxBytes, 1), int(share)) - d.bytes
		if d.pass.expired() {
			room, d.final = 0, true
		}
		d.pass.allot(&d.sources[i])
		d.readOne(ctx, i, room, memory)
		s := &d.slices[i]
		d.resp.Partitions[i] = FetchedPartition{Topic: p.Topic, Batches: s.Batches, Err: errcode.From(s.Err)}
		d.bytes += len(s.Batches)
		d.pass.advanced = d.pass.advanced || s.Next > p.Offset
		d.final = d.final || s.Err != nil
	}
	d.resp.Held, complete = settle(answers, share, int64(d.bytes)), true
	return nil
}

// open finds the sources and returns the memory that reading them needs.
func (d *directRead) open(ctx context.Context) (share int64) {
	var scan int64
	for i, p := range d.req.Partitions {
		s := &d.sources[i]
		*s = d.openSource(ctx, FetchPartition{Topic: p.Topic, Partition: p.Partition, Offset: p.Offset}, false)
		d.slices[i] = Slice{LogStart: -1, Stable: -1, End: -1, Next: p.Offset, LeaderEpoch: -1}
		if refused := d.allow(p.Topic); refused != nil { // after the lookup, so that it covers what was found
			s.err = refused
		} else if s.replica != nil {
			var fenced error
			d.slices[i].LeaderEpoch, fenced = p.check(s.replica)
			s.err = cmp.Or(fenced, s.err)
		}
		if s.err == nil && p.Offset != d.reader(s).End() {
			share += int64(max(p.MaxBytes, 1))
			if s.through != nil {
				scan = max(scan, int64(min(p.MaxBytes, maxScanBytes)))
			}
		}
	}
	return min(share, int64(max(d.req.MaxBytes, 1))) + scan
}

// check returns the leader epoch. The error is FENCED_LEADER_EPOCH if the client knows another.
func (t Target) check(p *partition.Partition) (int32, error) {
	epoch := partition.CurrentEpoch(p)
	if t.LeaderEpoch >= 0 && t.LeaderEpoch != epoch {
		return epoch, errcode.New(errcode.FencedLeaderEpoch,
			"partition %s/%d has leader epoch %d, not %d; refresh the metadata", t.Topic, t.Partition, epoch, t.LeaderEpoch)
	}
	return epoch, nil
}

func (d *directRead) reader(s *source) partition.Reader {
	return partition.Reader{Partition: s.replica, Uncommitted: d.req.Uncommitted && s.through == nil}
}

// readOne fills in a slice, with at most room bytes unless it is the first with records.
func (d *directRead) readOne(ctx context.Context, i, room int, memory *answerMemory) {
	s, out := &d.sources[i], &d.slices[i]
	if log := d.reader(s); s.err == nil && s.at != log.End() && room > 0 {
		f, err := d.scan(ctx, s, memory.buffer(), min(room, max(d.req.Partitions[i].MaxBytes, 1)))
		switch {
		case err != nil:
			s.err = err
		case d.bytes > 0 && len(f.Batches) > room:
			d.final = true
		case f.Next > s.at:
			s.err = d.take(ctx, log, f, out)
			d.final = d.final || f.Next < f.HighWatermark
		}
	}
	// A view whose modules are busy or not there yet has no records for now.
	busy := errcode.Is(s.err, errcode.Overloaded) || errcode.Is(s.err, errcode.ModuleUnavailable)
	if s.err != nil && (s.replica == nil || !busy) {
		out.Err = s.err
	} else {
		bounds := s.replica.Bounds()
		out.LogStart, out.Stable = bounds.LogStart, bounds.HighWatermark
		whole := partition.Reader{Partition: s.replica, Uncommitted: s.through == nil && !busy}
		out.End = max(out.Stable, whole.End())
	}
}

func (d *directRead) scan(ctx context.Context, s *source, buf *[]byte, limit int) (f partition.Fetched, err error) {
	if s.through == nil {
		f, err = d.reader(s).Fetch((*buf)[:0], s.at, limit)
	} else {
		f, err = d.readThrough(ctx, s, (*buf)[:0], limit)
	}
	if f.Batches != nil {
		*buf = f.Batches
	}
	if s.through != nil && !d.inForce(s) { // see renew
		return partition.Fetched{Next: s.at}, nil
	}
	if errcode.Is(err, errcode.OffsetOutOfRange) && s.at > f.LogStart { // a deposed leader can lack the offset
		err = cmp.Or(confirm(s.replica), err)
	}
	return f, err
}

// confirm checks that no other broker leads. A sole replica stays readable after a write failure.
func confirm(p *partition.Partition) error {
	if p.Failure() != nil && len(p.Members()) <= 1 {
		return nil
	}
	return p.Confirm()
}

// take puts the batches with records into a slice, and determines whether it ends with a gap.
func (d *directRead) take(ctx context.Context, log partition.Reader, f partition.Fetched, out *Slice) error {
	var last record.Batch
	kept, read := 0, 0
	for b, err := range record.All(f.Batches) {
		if err != nil {
			return fmt.Errorf("fetch %s: %w", log.Name(), err)
		}
		if b.Count() > 0 && !b.IsControl() {
			if last = f.Batches[kept : kept+len(b)]; kept != read {
				copy(last, b)
			}
			kept += len(b)
		}
		read += len(b)
	}
	end, err := d.afterLastRecord(ctx, last)
	if err != nil {
		return err
	}
	if end <= out.Next {
		kept = 0
	}
	if end < f.Next {
		if out.GapEpoch, err = log.EpochAt(f.Next - 1); err != nil {
			return err
		}
	}
	out.Batches, out.Next, out.Gap = f.Batches[:kept], f.Next, end < f.Next
	return nil
}

// afterLastRecord returns the offset after the last record of a batch, or 0 for nil. Only a sparse batch is decoded.
func (d *directRead) afterLastRecord(ctx context.Context, b record.Batch) (int64, error) {
	if b == nil {
		return 0, nil
	}
	if b.Count() == b.LastOffsetDelta()+1 {
		return b.NextOffset(), nil
	}
	u := request.Unpackers.Get().(*record.Unpacker)
	defer request.Unpackers.Put(u)
	if err := u.Decode(ctx, d.unpack, b); err != nil {
		return 0, errcode.From(err).InStorage()
	}
	defer u.Release()
	return b.BaseOffset() + int64(u.Records[len(u.Records)-1].OffsetDelta) + 1, nil
}

// await returns when a partition may have more, or ctx ends.
func (d *directRead) await(ctx context.Context) {
	var cases []reflect.SelectCase
	watched := map[<-chan struct{}]bool{}
	watch := func(c <-chan struct{}) {
		if !watched[c] && len(cases) < maxWatched {
			watched[c], cases = true, append(cases, reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(c)})
		}
	}
	watch(ctx.Done())
	watch(d.Lifetime.Done())
	for i := range d.sources {
		if s := &d.sources[i]; s.err == nil {
			watch(d.reader(s).Advanced(d.slices[i].Next))
		}
	}
	reflect.Select(cases)
}
