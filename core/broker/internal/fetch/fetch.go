package fetch

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/search"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// defaultFetchBytes is a fetch's MaxBytes when it names none.
const defaultFetchBytes = 1 << 20

// Fetch implements broker.Broker.Fetch.
func (r *Reader) Fetch(ctx context.Context, req FetchRequest) (*FetchResponse, error) {
	if len(req.Partitions) == 0 {
		return nil, errcode.New(errcode.InvalidRequest, "fetch: the request names no partitions")
	}
	ctx, ph := r.Phases.Begin(ctx, request.PhaseFetch, "", request.AnyPartition)
	var resp *FetchResponse
	var err error
	if req.search != nil {
		resp, err = r.search(ctx, req)
	} else {
		resp, err = r.FetchUncounted(ctx, req)
	}
	if err == nil {
		r.Observer.Fetched(resp)
	}
	ph.End(err)
	return resp, err
}

// FetchUncounted is Fetch without a report to the observer.
func (r *Reader) FetchUncounted(ctx context.Context, req FetchRequest) (*FetchResponse, error) {
	if r.Leaders.Peers == nil {
		return r.fetch(ctx, req)
	}
	return r.fetchAnywhere(ctx, req)
}

// Reader is the way of records out.
type Reader struct {
	*catalog.Catalog
	Leaders  *remote.Leaders
	Fresh    *reconcile.Freshness
	Racks    Racks
	Phases   request.Phases
	Observer Observer
	Loader   *transform.Loader
	Answers  *admission.Budget // memory of all answers
	Guests   *catalog.GuestShares
	// OwnPipelines is the memory for fetches that bring a pipeline of their own.
	OwnPipelines *catalog.Guests
	Conditions   search.Compiler
	Lifetime     context.Context // of the broker: waits end with it
}

// Observer is the part of broker.Observer that counts fetches.
type Observer interface {
	Fetched(response *FetchResponse)
}

// fetch answers a request from local replicas.
func (r *Reader) fetch(ctx context.Context, req FetchRequest) (*FetchResponse, error) {
	f := r.newLocalFetch(req)
	f.cursors = r.openCursors(ctx, &req, f.one[:0])
	return f.run(ctx, f)
}

// localFetch is the protocol of a FetchRequest. Its cursors stay open during the wait, so that an ad-hoc pipeline is
// loaded once and dropped records are scanned once.
type localFetch struct {
	loop
	minBytes                   int
	followers, identify, spans bool // as in FetchRequest
}

func (r *Reader) newLocalFetch(req FetchRequest) *localFetch {
	return &localFetch{
		loop:     loop{reader: r, wait: req.Wait, tracesReads: true, skipsLastPass: true},
		minBytes: req.MinBytes, followers: req.followers, identify: req.identify, spans: req.spans,
	}
}

// openCursors appends a cursor for each partition of req to dst.
func (r *Reader) openCursors(ctx context.Context, req *FetchRequest, dst []cursor) []cursor {
	dst = slices.Grow(dst, len(req.Partitions))
	for _, fp := range req.Partitions {
		c := r.openCursor(ctx, fp, req.followers)
		if req.search != nil && c.guests == nil { // slow searches must leave memory for other fetches
			c.guests = r.OwnPipelines
		}
		dst = append(dst, c)
	}
	return dst
}

func (f *localFetch) prepare(context.Context) limits {
	l := limits{bytes: math.MaxInt, scanTime: maxScanTime, scanStart: time.Now()}
	for i := range f.cursors {
		c := &f.cursors[i]
		limit := fetchLimit(c.asked.MaxBytes)
		l.memory += int64(limit)
		if c.through != nil {
			l.memory += int64(min(limit, maxScanBytes)) // what goes into the pipeline
		}
	}
	return l
}

func fetchLimit(asked int) int {
	if asked <= 0 {
		return defaultFetchBytes
	}
	return asked
}

func (f *localFetch) readPartition(ctx context.Context, i, room int, out *FetchedPartition) {
	c := &f.cursors[i]
	limit := min(fetchLimit(c.asked.MaxBytes), room)
	if c.through != nil && f.pass.expired() {
		limit, f.pass.final = 0, true
	}
	if !f.spans || !f.pass.memory.findSpans(c, limit, false, out) {
		f.readBatches(ctx, c, limit, out)
	}
	if f.identify {
		f.reader.identify(c, out)
	}
}

// readBatches fills in one partition's part of the answer; limit is not positive when the partitions
// before it have used all the room that there is for the answer.
func (f *localFetch) readBatches(ctx context.Context, c *cursor, limit int, out *FetchedPartition) {
	if c.err != nil {
		out.Err = errcode.From(c.err)
		return
	}
	var got partition.Fetched
	var err error
	if limit <= 0 {
		got = partition.Fetched{Bounds: c.source().Bounds(), Next: c.at}
	} else {
		got, err = c.scan(ctx, f.pass.memory.buffer(), limit)
	}
	if got.Pending && got.Next == c.at && time.Since(f.began) > max(f.wait, maxLoadWait) {
		err = errcode.New(errcode.TierUnavailable, "fetch %s/%d: the tier store is too busy; retry", c.asked.Topic, c.asked.Partition)
	}
	f.pass.loading = f.pass.loading || got.Pending
	if len(got.Batches) == 0 {
		c.at = got.Next // what was scanned in vain is not scanned again
	}
	out.HighWatermark, out.LogStartOffset, out.NextOffset = got.HighWatermark, got.LogStart, got.Next
	if out.Err = errcode.From(err); err == nil {
		out.Batches = got.Batches
	}
}

func (f *localFetch) conclude(ctx context.Context, resp *FetchResponse) verdict {
	switch {
	case f.renew(ctx):
		return stale
	case HasEnough(resp, f.minBytes):
		return enough
	}
	return short
}

// renew opens the cursors anew whose views were replaced or deleted since they were opened, and reports whether there are
// any. What was read through them is void then: a record that came after the change must not go by what was before.
func (f *localFetch) renew(ctx context.Context) (renewed bool) {
	for i := range f.cursors {
		c := &f.cursors[i]
		if c.through == nil || len(c.asked.Stages) > 0 || f.reader.inForce(c) {
			continue
		}
		closeCursors(f.cursors[i : i+1])
		*c, renewed = f.reader.openCursor(ctx, c.asked, f.followers), true
	}
	return renewed
}
