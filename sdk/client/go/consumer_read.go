package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// fetchParts is how many partitions are asked for together; a broker takes 1,024 by default.
	fetchParts = 1000
	// sharedWait is how long a fetch waits when there are more partitions than that: the others have to get
	// their turn.
	sharedWait = 100 * time.Millisecond
	// eachAtOnce is how many partitions are asked for at a time when each has a request of its own.
	eachAtOnce = 16
)

// pollTogether asks for the partitions in one request, unless the one before has done that already, or several brokers lead
// them.
func (k *Consumer) pollTogether(ctx context.Context, handle func(*ConsumedRecord) error) (int, error) {
	if k.c.servers.several() {
		if shares := k.shares(); len(shares) > 1 {
			return k.pollShares(ctx, shares, handle)
		}
	}
	asked, res := k.takeAhead(ctx)
	if res == nil {
		asked = k.takeTurns()
		began := time.Now()
		var err error
		if res, err = k.c.Fetch(ctx, k.request(asked, k.o.MaxBytes)); err != nil {
			return 0, markRetriable(err)
		}
		k.fetching = time.Since(began)
	}
	defer res.Release()
	if k.handling > k.fetching/2 {
		k.fetchAhead(ctx, asked, res)
	}
	began := time.Now()
	defer func() { k.handling = time.Since(began) }()
	var out outcome
	for i, p := range asked {
		if !out.stopped {
			k.take(p, &res.Partitions[i], handle, &out)
		}
	}
	return k.conclude(&out)
}

// takeTurns chooses the partitions of a request. Each request begins with another one, lest a busy first
// one starve the others of an answer of limited size.
func (k *Consumer) takeTurns() []*position {
	n := min(len(k.parts), fetchParts)
	step := 1
	if n < len(k.parts) {
		step = n
	}
	k.turn = (k.turn + step) % len(k.parts)
	out := make([]*position, n)
	for i := range out {
		out[i] = &k.parts[(k.turn+i)%len(k.parts)]
	}
	return out
}

func (k *Consumer) request(asked []*position, maxBytes int) FetchRequest {
	req := FetchRequest{MinBytes: k.o.MinBytes, Wait: k.patience(), Partitions: make([]FetchFrom, len(asked))}
	if len(asked) < len(k.parts) {
		req.Wait = min(req.Wait, sharedWait)
	}
	for i, p := range asked {
		req.Partitions[i] = FetchFrom{Topic: k.o.Topic, Partition: p.Partition, Offset: p.Next, MaxBytes: maxBytes}
	}
	return req
}

// patience is how long a fetch may wait for records.
func (k *Consumer) patience() time.Duration {
	if k.o.End == "" {
		return min(k.o.Wait, k.lookEvery)
	}
	return k.o.Wait
}

// awaitMore waits until there is something new in one of the partitions. It is for requests that cannot
// wait for all of them together.
func (k *Consumer) awaitMore(ctx context.Context) error {
	res, err := k.c.Fetch(ctx, k.request(k.takeTurns(), 1))
	if err != nil {
		return markRetriable(err)
	}
	res.Release()
	return nil
}

func (k *Consumer) atEnd() bool {
	return !slices.ContainsFunc(k.parts, func(p position) bool { return p.Next < p.HighWatermark })
}

func (k *Consumer) unstarted() bool {
	return slices.ContainsFunc(k.parts, func(p position) bool { return p.start != "" })
}

// pollEach asks for every partition on its own, without waiting: the only way to say where to start other
// than by an offset, and to name ad-hoc stages or the end of a search.
func (k *Consumer) pollEach(ctx context.Context, handle func(*ConsumedRecord) error) (int, error) {
	var out outcome
	for i := 0; i < len(k.parts) && !out.stopped; i += eachAtOnce {
		k.pollSome(ctx, k.parts[i:min(i+eachAtOnce, len(k.parts))], handle, &out)
	}
	return k.conclude(&out)
}

func (k *Consumer) pollSome(ctx context.Context, parts []position, handle func(*ConsumedRecord) error, out *outcome) {
	results := make([]*FetchResult, len(parts))
	failures := make([]error, len(parts))
	var g errgroup.Group // without a context: one partition's failure must not cut the others' answers short
	for i := range parts {
		f := PartitionFetch{Topic: k.o.Topic, Partition: parts[i].Partition, MaxBytes: k.o.MaxBytes, Stages: k.o.Stages, Offset: parts[i].start}
		if f.Offset == "" {
			f.Offset = strconv.FormatInt(parts[i].Next, 10)
		}
		f.Where, f.Until = k.o.Where, k.until(&parts[i])
		g.Go(func() error {
			results[i], failures[i] = k.c.FetchPartition(ctx, f)
			return nil
		})
	}
	_ = g.Wait()
	for i, res := range results {
		switch {
		case res == nil:
			k.fail(&parts[i], failures[i], out)
			continue
		case !out.stopped: // what is not handed out is asked for again
			k.take(&parts[i], &res.Partitions[0], handle, out)
		}
		res.Release()
	}
}

// until is the offset at which a search ends.
func (k *Consumer) until(p *position) string {
	switch {
	case k.o.Where == "":
		return ""
	case p.confirmed:
		return strconv.FormatInt(p.end, 10)
	case k.o.End == Latest || k.end.time != math.MinInt64:
		return ""
	}
	return k.o.End
}

// outcome is what became of the partitions of one round.
type outcome struct {
	handed  int
	stopped bool    // handle failed or called Seek: nothing more may be handed out
	errs    []error // the handler's, and those of partitions
	retry   error   // of a partition that is worth another attempt
	over    map[int32]bool
}

// leave takes a partition out of what is read, at the end of the round.
func (o *outcome) leave(partition int32) {
	if o.over == nil {
		o.over = map[int32]bool{}
	}
	o.over[partition] = true
}

// conclude forgets the partitions that ended or failed, and says how the round went.
func (k *Consumer) conclude(out *outcome) (int, error) {
	if len(out.over) > 0 {
		k.parts = slices.DeleteFunc(k.parts, func(p position) bool {
			if out.over[p.Partition] {
				k.left = append(k.left, p.Position)
			}
			return out.over[p.Partition]
		})
	}
	if len(out.errs) > 0 {
		return out.handed, errors.Join(out.errs...)
	}
	if out.retry != nil {
		return out.handed, retriable{out.retry}
	}
	return out.handed, nil
}

// fail decides what an error means for its partition.
func (k *Consumer) fail(p *position, err error, out *outcome) {
	err = k.outOfRange(p, err)
	switch {
	case err == nil:
	case transient(err), isUnknown(err): // whether the topic is gone is seen at the next look
		out.retry = err
	case accessRefused(err): // the partition stays: a later Poll must not report io.EOF
		if !slices.ContainsFunc(out.errs, accessRefused) {
			out.errs = append(out.errs, err)
		}
	default:
		var refusal *Error
		if errors.As(err, &refusal) {
			err = refusal // without the name of the call, which says what a PartitionError says
		}
		out.errs = append(out.errs, &PartitionError{k.o.Topic, p.Partition, p.Next, err})
		out.leave(p.Partition)
	}
}

// transient reports whether a consumer waits for a partition error to end. A damaged log or module is reported instead,
// because its repair may need an operator.
func transient(err error) bool {
	return mayRepeat(err, true) && !IsCode(err, errcode.CorruptMessage) && !IsCode(err, errcode.ModuleUnavailable)
}

// take hands out one partition's records and moves its position on.
func (k *Consumer) take(p *position, f *FetchedPartition, handle func(*ConsumedRecord) error, out *outcome) {
	if f.Error != nil {
		k.fail(p, f.Error, out)
		return
	}
	k.learn(p, f)
	if f.Search != nil {
		k.learnSearch(p, f)
	}
	from := p.Next
	if p.start != "" {
		from = f.LogStartOffset // the first batch may begin before it
	}
	for b, err := range record.All(f.Batches) {
		if err == nil {
			err = b.CheckHeader(record.StoredLimits())
		}
		if err == nil {
			err = k.takeBatch(p, b, from, handle, out)
		}
		if out.stopped {
			return
		}
		if err != nil {
			k.fail(p, fmt.Errorf("%w: %w", ErrBadAnswer, err), out)
			return
		}
		from = b.NextOffset()
	}
	if f.NextOffset < from && len(f.Batches) > 0 || (p.start == "" && f.NextOffset < p.Next) {
		k.fail(p, fmt.Errorf("%w: next offset %d is before the end of the records", ErrBadAnswer, f.NextOffset), out)
		return
	}
	p.Next, p.start = f.NextOffset, ""
	if p.Next >= p.end {
		p.Next = p.end
		out.leave(p.Partition)
	}
}

// learn takes over the bounds of an answer. The first one from a leader decides where reading ends.
func (k *Consumer) learn(p *position, f *FetchedPartition) {
	if !p.confirmed && k.o.End != "" {
		if p.confirmed = !f.Provisional; p.confirmed {
			p.end = min(p.end, f.HighWatermark)
		}
		switch {
		case k.end.name == Earliest:
			p.end = f.LogStartOffset
		case k.end.offset >= 0:
			p.end = min(p.end, k.end.offset)
		}
	}
	p.HighWatermark, p.LogStartOffset = f.HighWatermark, f.LogStartOffset
}

// learnSearch takes over the offsets to which the broker has resolved the start and the end.
func (k *Consumer) learnSearch(p *position, f *FetchedPartition) {
	p.Next, p.start, p.notTill = f.Search.From, "", math.MinInt64
	if p.confirmed && !f.Provisional && f.Search.End < f.HighWatermark {
		p.end = min(p.end, f.Search.End)
	}
	if k.o.OnSearch != nil {
		k.o.OnSearch(p.Partition, f.NextOffset, *f.Search)
	}
}

// takeBatch hands out the records of a batch from an offset on. The error is the batch's.
func (k *Consumer) takeBatch(p *position, b record.Batch, from int64, handle func(*ConsumedRecord) error, out *outcome) error {
	if b.IsControl() {
		return nil
	}
	var err error
	if k.records, err = k.decoder.Decode(b, k.records[:0]); err != nil {
		return err
	}
	rec := ConsumedRecord{Topic: k.o.Topic, Partition: p.Partition}
	for i := range k.records {
		r := &k.records[i]
		rec.Offset = b.BaseOffset() + int64(r.OffsetDelta)
		if rec.Offset < from || r.Timestamp < p.notTill {
			continue
		}
		if rec.Offset >= p.end {
			return nil
		}
		p.notTill = math.MinInt64 // later records count however old they claim to be
		if k.end.time != math.MinInt64 && (r.Timestamp < p.from || r.Timestamp >= k.end.time) {
			continue // timestamps need not rise, so a later record may be in the range
		}
		rec.Timestamp, rec.Key, rec.Value, rec.Headers = r.Timestamp, r.Key, r.Value, r.Headers
		if len(k.seeks) > 0 {
			p.Next, p.start, out.stopped = rec.Offset, "", true
			return nil
		}
		if err := handle(&rec); err != nil {
			p.Next, p.start = rec.Offset, ""
			out.stopped, out.errs = true, append(out.errs, err)
			return nil
		}
		out.handed++
	}
	return nil
}

// outOfRange lets the caller decide where to go on when the records asked for are gone.
func (k *Consumer) outOfRange(p *position, err error) error {
	var e *Error
	if k.o.OnOutOfRange == nil || p.start != "" || !errors.As(err, &e) || e.Code != errcode.OffsetOutOfRange {
		return err
	}
	var start, end int64
	if !e.Field("log_start_offset", &start) || !e.Field("high_watermark", &end) {
		return err
	}
	next, err := k.o.OnOutOfRange(p.Partition, p.Next, start, end, err)
	if err == nil {
		p.Next = next
	}
	return err
}
