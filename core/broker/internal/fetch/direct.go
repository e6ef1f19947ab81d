package fetch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Target is a partition of a topic or view. This broker must lead it, except in a DirectFetch with a rack.
type Target struct {
	Topic       string
	Partition   int32
	LeaderEpoch int32 // the current one as the client knows it; negative skips the check
}

// DirectFetch reads local replicas.
type DirectFetch struct {
	Partitions []DirectPartition
	MinBytes   int
	MaxBytes   int // of all partitions; only the first batch of the response may exceed it
	Wait       time.Duration
	// Uncommitted includes open and aborted transactions, except in views.
	Uncommitted bool
	// Spans lets recently verified batches stay in their files.
	Spans bool
	// Rack, unless empty, is where the consumer runs. Followers in it serve the consumer too: see Slice.Route.
	Rack string
}

// DirectPartition is one partition of a DirectFetch.
type DirectPartition struct {
	Target
	Offset   int64
	MaxBytes int  // a partition's first batch may exceed it
	Stay     bool // the leader does not send the consumer to a follower
}

// Slice is what was read of a partition.
type Slice struct {
	Batches               []byte // no markers or empty batches; the last record is not before the offset
	LogStart, Stable, End int64  // a view ends at Stable
	Next                  int64  // the offset to ask for next
	// Gap says that the read advanced to Next without a record at Next-1. GapEpoch is the leader epoch there.
	Gap         bool
	GapEpoch    int32
	LeaderEpoch int32 // the current one; -1 if no local replica was read
	Err         error
	Route       Route
	// Spans, unless nil, takes the place of Batches. It has a record at each offset up to Next.
	Spans *log.Spans
}

// Size returns the size of the batches, in memory or in their file.
func (s *Slice) Size() int {
	if s.Spans != nil {
		return int(s.Spans.Bytes)
	}
	return len(s.Batches)
}

// setBounds takes the offsets of a cursor's replica. End includes open transactions if uncommitted is set.
func (s *Slice) setBounds(c *cursor, uncommitted bool) {
	bounds := c.source().Bounds()
	s.LogStart, s.Stable = bounds.LogStart, bounds.HighWatermark
	s.End = max(s.Stable, partition.Reader{Partition: c.replica(), Uncommitted: uncommitted}.End())
}

// DirectFetched answers a DirectFetch in its order.
type DirectFetched struct {
	Partitions []Slice
	Release    func() // ends the use of the batches
}

// directRead is the protocol of a DirectFetch. It opens its cursors for each pass, which repeats the checks of
// permission, leadership and leader epoch.
type directRead struct {
	loop
	req    DirectFetch
	unpack *record.Budget
	allow  func(name string) error
	slices []Slice
	router *rackRouter // nil without racks
}

// FetchDirect implements broker.Partitions.Fetch. unpack is the budget for decoding batches. allow authorizes a topic
// or view; it is asked on every pass, so a revocation during the wait counts.
func FetchDirect(
	ctx context.Context, r *Reader, unpack *record.Budget, allow func(name string) error, req DirectFetch,
) (_ DirectFetched, err error) {
	ctx, ph := r.Phases.Begin(ctx, request.PhaseFetch, "", request.AnyPartition)
	defer func() { ph.End(err) }()
	d := &directRead{loop: loop{reader: r, wait: req.Wait}, req: req, unpack: unpack, allow: allow}
	d.cursors = slices.Grow(d.one[:0], len(req.Partitions))[:len(req.Partitions)]
	d.slices = make([]Slice, len(req.Partitions))
	d.router = newRackRouter(d)
	resp, err := d.run(ctx, d)
	if err != nil {
		return DirectFetched{}, err
	}
	r.Observer.Fetched(resp)
	if d.router != nil {
		d.router.count(resp)
	}
	return DirectFetched{Partitions: d.slices, Release: resp.Release}, nil
}

// prepare opens the cursors. Only partitions that have records need memory.
func (d *directRead) prepare(ctx context.Context) limits {
	var share, scan int64
	routed := d.router != nil
	if routed {
		clear(d.router.followed)
	}
	for i, p := range d.req.Partitions {
		c, last, replica := &d.cursors[i], d.slices[i], d.cursors[i].replica()
		*c = d.reader.openCursor(ctx, FetchPartition{Topic: p.Topic, Partition: p.Partition, Offset: p.Offset}, routed)
		c.local.Uncommitted = d.req.Uncommitted && c.through == nil
		d.slices[i] = Slice{LogStart: -1, Stable: -1, End: -1, Next: p.Offset, LeaderEpoch: -1}
		if last.Gap && len(last.Batches) == 0 && c.replica() == replica { // continue after the gap of the previous pass
			c.at, d.slices[i].Next, d.slices[i].Gap, d.slices[i].GapEpoch = last.Next, last.Next, true, last.GapEpoch
		}
		if refused := d.allow(p.Topic); refused != nil { // after the lookup, so that it covers what was found
			c.err = refused
		} else {
			d.admit(ctx, i)
		}
		if c.err == nil && c.at != c.source().End() {
			share += int64(max(p.MaxBytes, 1))
			if c.through != nil {
				scan = max(scan, int64(min(p.MaxBytes, maxScanBytes)))
			}
		}
	}
	bytes := max(d.req.MaxBytes, 1)
	return limits{
		memory: min(share, int64(bytes)) + scan, bytes: bytes, scanTime: min(max(d.req.Wait, minScanTime), maxScanTime),
	}
}

// admit checks the leader epoch of the authorized cursor i, and whether another replica should serve it.
func (d *directRead) admit(ctx context.Context, i int) {
	c := &d.cursors[i]
	var fenced error
	if c.replica() != nil {
		d.slices[i].LeaderEpoch, fenced = d.req.Partitions[i].check(c.replica())
		c.err = cmp.Or(fenced, c.err)
	}
	if d.router != nil {
		d.router.route(ctx, i, fenced)
	}
}

func (d *directRead) conclude(context.Context, *FetchResponse) verdict {
	closeCursors(d.cursors)
	if d.req.MinBytes <= 0 || d.pass.advanced && max(d.pass.bytes, 1) >= d.req.MinBytes {
		return enough
	}
	return short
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

// readPartition fills in a slice, with at most room bytes unless it is the first with records.
func (d *directRead) readPartition(ctx context.Context, i, room int, counted *FetchedPartition) {
	c, out := &d.cursors[i], &d.slices[i]
	if d.pass.expired() {
		room, d.pass.final = 0, true
	}
	limit := min(room, max(d.req.Partitions[i].MaxBytes, 1))
	if c.err == nil && c.at != c.source().End() && room > 0 && !d.findSpans(c, limit, out, counted) {
		f, err := d.scan(ctx, c, limit)
		switch {
		case err != nil:
			c.err = err
		case d.pass.bytes > 0 && len(f.Batches) > room:
			d.pass.final = true
		case f.Next > c.at:
			c.err = d.take(ctx, c, f, out)
			d.pass.final = d.pass.final || f.Next < f.HighWatermark
		}
	}
	if d.router != nil && d.router.sendAway(ctx, i, counted) {
		return
	}
	// A view whose modules are busy, or whose modules or tables are not there yet, has no records for now.
	busy := errcode.Is(c.err, errcode.Overloaded) || errcode.Is(c.err, errcode.ModuleUnavailable) ||
		errcode.Is(c.err, errcode.TableUnavailable)
	if c.err != nil && (c.replica() == nil || !busy) {
		out.Err = c.err
	} else {
		out.setBounds(c, c.through == nil && !busy)
	}
	counted.Batches, counted.NextOffset, counted.Err = out.Batches, out.Next, errcode.From(out.Err)
}

// findSpans fills in a slice without reading its batches, and reports whether that was possible.
func (d *directRead) findSpans(c *cursor, limit int, out *Slice, counted *FetchedPartition) bool {
	end := c.source().End()
	if !d.req.Spans || !d.pass.memory.findSpans(c, limit, true, counted) {
		return false
	}
	out.Spans, out.Next, out.Gap = counted.spans, counted.NextOffset, false
	d.pass.final = d.pass.final || out.Next < end
	return true
}

// scan is cursor.scan with the checks that follow a read.
func (d *directRead) scan(ctx context.Context, c *cursor, limit int) (partition.Fetched, error) {
	f, err := c.scan(ctx, d.pass.memory.buffer(), limit)
	if c.through != nil && !d.reader.inForce(c) { // see localFetch.renew
		return partition.Fetched{Next: c.at}, nil
	}
	if errcode.Is(err, errcode.OffsetOutOfRange) && c.at > f.LogStart { // a deposed leader can lack the offset
		if unsure := confirm(ctx, c.replica()); unsure != nil {
			return f, unsure
		}
		if c.at > f.HighWatermark && holds(c.replica(), c.at) { // the consumer comes from a follower that had applied more
			return partition.Fetched{Next: c.at}, nil
		}
	}
	return f, err
}

// confirm checks that no other broker leads or has served more. A sole replica stays readable after a write failure.
func confirm(ctx context.Context, p *partition.Partition) error {
	if p.Failure() != nil && len(p.Members()) <= 1 {
		return nil
	}
	return partition.ConfirmReads(ctx, p)
}

// take puts the batches with records into a slice, and determines whether it ends with a gap.
func (d *directRead) take(ctx context.Context, c *cursor, f partition.Fetched, out *Slice) error {
	var last record.Batch
	source, kept, read := c.source(), 0, 0
	epoch, knowsEpoch := int32(0), false // at the last offset that was read
	for b, err := range record.All(f.Batches) {
		if err != nil {
			return fmt.Errorf("fetch %s: %w", source.Name(), err)
		}
		epoch, knowsEpoch = b.LeaderEpoch(), c.through == nil && b.NextOffset() == f.Next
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
	if end < f.Next && !knowsEpoch {
		if epoch, err = source.EpochAt(f.Next - 1); err != nil {
			return err
		}
	}
	out.Batches, out.Next, out.Gap, out.GapEpoch = f.Batches[:kept], f.Next, end < f.Next, epoch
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
