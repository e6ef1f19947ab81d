package fetch

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/admission"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/raftstore/log"
)

const (
	// defaultFetchBytes is a fetch's MaxBytes when it names none.
	defaultFetchBytes = 1 << 20
	// maxScanBytes bounds what one fetch reads through a pipeline that lets little pass; the answer says
	// how far it came.
	maxScanBytes = 8 << 20
	// maxKeptBuffer is the largest buffer that is kept for the next answer.
	maxKeptBuffer = 8 << 20
)

// buffers are the memory of fetch answers.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// keepBuffer gives a buffer back, unless it has become too large to keep.
func keepBuffer(buf *[]byte) {
	if cap(*buf) <= maxKeptBuffer {
		buffers.Put(buf)
	}
}

// Fetch implements broker.Broker.Fetch.
func (r *Reader) Fetch(ctx context.Context, req FetchRequest) (*FetchResponse, error) {
	if len(req.Partitions) == 0 {
		return nil, errcode.New(errcode.InvalidRequest, "fetch: the request names no partitions")
	}
	ctx, ph := r.Phases.Begin(ctx, request.PhaseFetch, "", request.AnyPartition)
	resp, err := r.FetchUncounted(ctx, req)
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
	Phases   request.Phases
	Observer Observer
	Loader   *transform.Loader
	Answers  *admission.Budget // memory of all answers
	Guests   *catalog.GuestShares
	// OwnPipelines is the memory for fetches that bring a pipeline of their own.
	OwnPipelines *catalog.Guests
	Lifetime     context.Context // of the broker: waits end with it
}

// Observer is the part of broker.Observer that counts fetches.
type Observer interface {
	Fetched(response *FetchResponse)
}

func (r *Reader) fetch(ctx context.Context, req FetchRequest) (*FetchResponse, error) {
	sources := r.openSources(ctx, &req)
	defer closeSources(sources)
	var deadline <-chan time.Time
	began := time.Now()
	if req.Wait > 0 {
		timer := time.NewTimer(req.Wait)
		defer timer.Stop()
		deadline = timer.C
	}
	for {
		resp, bytes, final, err := r.read(ctx, req, sources, newPass(maxScanTime, sources))
		if err != nil {
			return nil, err
		}
		if r.renew(ctx, &req, sources) {
			resp.Release()
			continue
		}
		if final || HasEnough(resp, req.MinBytes) || time.Since(began) >= req.Wait || r.Lifetime.Err() != nil {
			return resp, nil
		}
		resp.Release() // the bounds stay, the memory is given back while waiting
		if !r.awaitMore(ctx, resp, sources, deadline) {
			if bytes == 0 {
				return resp, nil
			}
			req.Wait = 0 // less than MinBytes is the answer: it is read once more
		}
	}
}

// read reads what is there now. final says that waiting for more is no use.
func (r *Reader) read(
	ctx context.Context, req FetchRequest, sources []source, pass pass,
) (resp *FetchResponse, bytes int, final bool, err error) {
	ctx, ph := r.Phases.Begin(ctx, request.PhaseRead, "", request.AnyPartition)
	defer func() { ph.End(err) }()
	answers := r.memoryFor(sources)
	share := answers.Clip(shareOf(req, sources))
	if err := answers.Acquire(ctx, share); err != nil {
		return nil, 0, true, fmt.Errorf("fetch: %w", err)
	}
	held := share
	defer func() { answers.Release(held) }() // if reading ends in a panic, which the server catches
	memory := newAnswerMemory(answers, len(req.Partitions))
	resp = &memory.response
	for i, fp := range req.Partitions {
		out := &resp.Partitions[i]
		*out = FetchedPartition{Topic: fp.Topic, Partition: fp.Partition, NextOffset: fp.Offset}
		limit := min(fetchLimit(fp.MaxBytes), int(share)-bytes)
		if sources[i].through != nil && pass.expired() {
			limit, final = 0, true
		}
		from := sources[i].at
		pass.allot(&sources[i])
		if !req.spans || !memory.findSpans(&sources[i], limit, out) {
			r.readPartition(ctx, &sources[i], limit, memory.buffer(), out)
		}
		if req.identify {
			r.identify(&sources[i], out)
		}
		bytes += Size(out)
		pass.advanced = pass.advanced || out.NextOffset > from
		final = final || out.Err != nil
	}
	resp.Held, held = settle(answers, share, int64(bytes)), 0
	return resp, bytes, final, nil
}

// answerMemory is a fetch's answer with the memory that it holds until it is released.
type answerMemory struct {
	response FetchResponse
	budget   *admission.Budget
	buffers  []*[]byte
	spans    []*log.Spans
	one      [1]*[]byte // for the usual answer, of one partition
}

func newAnswerMemory(budget *admission.Budget, partitions int) *answerMemory {
	m := &answerMemory{budget: budget}
	m.buffers = m.one[:0]
	m.response = FetchResponse{Partitions: make([]FetchedPartition, partitions), release: m.release}
	return m
}

// buffer is memory for one partition's batches.
func (m *answerMemory) buffer() *[]byte {
	buf := buffers.Get().(*[]byte)
	m.buffers = append(m.buffers, buf)
	return buf
}

// findSpans fills in a partition's part without reading its batches, and reports whether that was possible.
func (m *answerMemory) findSpans(s *source, limit int, out *FetchedPartition) bool {
	if s.err != nil || s.through != nil {
		return false
	}
	spans, bounds := partition.FetchSpans(s.replica, s.at, limit)
	if spans == nil {
		return false
	}
	m.spans = append(m.spans, spans)
	out.spans, out.HighWatermark, out.LogStartOffset, out.NextOffset = spans, bounds.HighWatermark, bounds.LogStart, spans.Next
	return true
}

func (m *answerMemory) release() {
	for _, spans := range m.spans {
		spans.Close()
	}
	for _, buf := range m.buffers {
		keepBuffer(buf)
	}
	m.budget.Release(m.response.Held)
}

// settle brings what is held for an answer from share to what it has, and returns what is held then. What
// was not there to be read does not stay reserved while the answer waits for its reader. An answer has more
// than its share when its first batch is larger than what was asked for: the rest is taken if there is room,
// and not waited for, since whoever holds memory must not wait for more.
func settle(answers *admission.Budget, share, bytes int64) (held int64) {
	bytes = answers.Clip(bytes)
	switch more := bytes - share; {
	case more <= 0:
		answers.Release(-more)
	case !answers.TryAcquire(more):
		return share
	}
	return bytes
}

// memoryFor is what a request takes its memory from: a pipeline's part when there is one among its sources.
func (r *Reader) memoryFor(sources []source) *admission.Budget {
	for i := range sources {
		if s := &sources[i]; s.through != nil && s.err == nil {
			return s.guests.Answers
		}
	}
	return r.Answers
}

// shareOf is how much memory a request may need at a time.
func shareOf(req FetchRequest, sources []source) int64 {
	share := int64(0)
	for i, fp := range req.Partitions {
		limit := fetchLimit(fp.MaxBytes)
		share += int64(limit)
		if sources[i].through != nil {
			share += int64(min(limit, maxScanBytes)) // what goes into the pipeline
		}
	}
	return share
}

func fetchLimit(asked int) int {
	if asked <= 0 {
		return defaultFetchBytes
	}
	return asked
}

// readPartition fills in one partition's part of the answer; limit is not positive when the partitions
// before it have used all the room that there is for the answer.
func (r *Reader) readPartition(ctx context.Context, s *source, limit int, buf *[]byte, out *FetchedPartition) {
	if s.err != nil {
		out.Err = errcode.From(s.err)
		return
	}
	var f partition.Fetched
	var err error
	switch {
	case limit <= 0:
		f = partition.Fetched{Bounds: s.replica.Bounds(), Next: s.at}
	case s.through == nil:
		f, err = s.replica.Fetch((*buf)[:0], s.at, limit)
	default:
		f, err = r.readThrough(ctx, s, (*buf)[:0], limit)
	}
	if len(f.Batches) == 0 {
		s.at = f.Next // what was scanned in vain is not scanned again
	}
	out.HighWatermark, out.LogStartOffset, out.NextOffset = f.HighWatermark, f.LogStart, f.Next
	if err != nil {
		out.Err = errcode.From(err)
		return
	}
	if f.Batches != nil {
		*buf, out.Batches = f.Batches, f.Batches
	}
}

// readThrough reads through a pipeline. Offsets stay the source's; Next is how far it scanned.
func (r *Reader) readThrough(ctx context.Context, s *source, dst []byte, limit int) (partition.Fetched, error) {
	raw := buffers.Get().(*[]byte)
	defer keepBuffer(raw)
	read := transform.Read{Pipeline: s.through, Name: s.name, Partition: s.number, Source: s.replica.Name(), Limit: limit}
	read.Until = s.until
	out := partition.Fetched{Batches: dst, Next: s.at}
	for scanned := 0; scanned == 0 || scanned < maxScanBytes && !read.Expired(); {
		f, err := s.replica.Fetch((*raw)[:0], out.Next, min(limit, maxScanBytes))
		out.Bounds = f.Bounds
		if err != nil {
			return out, err
		}
		if len(f.Batches) == 0 {
			out.Next = f.Next
			return out, nil
		}
		*raw = f.Batches
		scanned += len(f.Batches)
		out.Batches, out.Next, err = read.Through(ctx, s.guests.Unpack, out.Batches, f.Batches, out.Next)
		if len(out.Batches) > len(dst) {
			if &out.Batches[0] == &f.Batches[0] { // the answer takes this buffer, and the pool gets the answer's
				*raw = dst
			}
			return out, nil // what fails behind them is the next fetch's, which begins there
		}
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// awaitMore waits until one of the partitions has something past what the answer has scanned; false
// when the wait is over.
func (r *Reader) awaitMore(ctx context.Context, resp *FetchResponse, sources []source, deadline <-chan time.Time) bool {
	if len(sources) == 1 { // by far the most frequent
		select {
		case <-sources[0].replica.Advanced(resp.Partitions[0].NextOffset):
			return true
		case <-deadline:
		case <-ctx.Done():
		case <-r.Lifetime.Done():
		}
		return false
	}
	cases := []reflect.SelectCase{
		{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(deadline)},
		{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(ctx.Done())},
		{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(r.Lifetime.Done())},
	}
	ends := len(cases)
	for i := range sources {
		wake := sources[i].replica.Advanced(resp.Partitions[i].NextOffset)
		cases = append(cases, reflect.SelectCase{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(wake)})
	}
	chosen, _, _ := reflect.Select(cases)
	return chosen >= ends
}
