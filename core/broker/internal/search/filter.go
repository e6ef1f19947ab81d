package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// partBytes is how much of a batch is searched between two looks at the deadline.
const partBytes = 128 << 10

// Filter applies one condition to the partitions of one response. It is not safe for concurrent use.
type Filter struct {
	Unpack *record.Budget
	// Deadline is the time after which no further part is searched, unless the search has not advanced yet.
	Deadline time.Time
	// Limit is the number of matches after which the search stops; 0 for none.
	Limit int
	// Before, unless zero, is the time that the timestamp of a match must precede.
	Before time.Time

	run      *pipeline.Pipeline // nil if all records match
	matches  int
	advanced bool

	unpacker record.Unpacker
	result   pipeline.Result
	kept     []int // the matches of the current batch, by index
	builder  record.Builder
	built    []byte
}

// Close frees the module's instance.
func (f *Filter) Close() {
	if f.run != nil {
		f.run.Close()
	}
}

// Partition is the part of a response that is searched from Progress.From up to Progress.End.
type Partition struct {
	Name     string // of the topic or view
	Number   int32
	Batches  []byte
	Next     int64 // the offset to continue at
	Progress api.SearchProgress
}

// Apply reduces p.Batches to the matching records, and p.Next to the first offset that was not searched. It overwrites the
// batches, so that the matches need no memory of their own. After an error they are void.
func (f *Filter) Apply(ctx context.Context, p *Partition) error {
	matches, read, inPlace := p.Batches[:0], 0, true
	p.Next = max(min(p.Next, p.Progress.End), p.Progress.From)
	reached := p.Progress.From
	for batch, err := range record.All(p.Batches) {
		if err != nil {
			return p.unreadable(err)
		}
		if read += len(batch); reached >= p.Next || batch.IsControl() || batch.NextOffset() <= reached {
			continue
		}
		if f.stops() {
			p.Next = reached
			break
		}
		reached, f.advanced = batch.NextOffset(), true
		found, err := f.batch(ctx, p, batch)
		if err != nil {
			return err
		}
		if inPlace && len(matches)+len(found) > read { // the producer has compressed better
			matches, inPlace = slices.Clone(matches), false
		}
		matches = append(matches, found...)
	}
	p.Batches = matches
	return nil
}

func (f *Filter) stops() bool { return f.full() || f.advanced && time.Now().After(f.Deadline) }

func (f *Filter) full() bool { return f.Limit > 0 && f.matches >= f.Limit }

// batch returns a batch with the matches, or nil. It is valid until the next call.
func (f *Filter) batch(ctx context.Context, p *Partition, b record.Batch) (_ []byte, err error) {
	if err := f.unpacker.Decode(ctx, f.Unpack, b); err != nil {
		return nil, p.unreadable(err)
	}
	defer f.unpacker.Release()
	records, base := f.unpacker.Records, b.BaseOffset()
	indexOf := func(offset int64) int {
		return sort.Search(len(records), func(i int) bool { return base+int64(records[i].OffsetDelta) >= offset })
	}
	f.kept = f.kept[:0]
	for first, end := indexOf(p.Progress.From), indexOf(p.Next); first < end; {
		last := min(f.unpacker.Part(first, partBytes), end)
		if first, err = f.part(ctx, p, base, first, last); err != nil {
			return nil, err
		}
		if f.stops() {
			p.Next = base + int64(records[first-1].OffsetDelta) + 1
			break
		}
	}
	return f.build(b, p.Next)
}

// part searches the records [first, end) of the current batch, and returns the index after the last one that counts.
func (f *Filter) part(ctx context.Context, p *Partition, base int64, first, end int) (int, error) {
	records := f.unpacker.Records
	in := pipeline.Input{
		Topic: p.Name, Partition: p.Number, Place: abi.PlaceView, BaseOffset: base, Records: records[first:end], Brief: true,
	}
	if f.run == nil {
		f.result.Kept = []pipeline.Span{{End: end - first}}
	} else if err := f.run.Run(metered(ctx), in, &f.result); err != nil {
		return 0, transform.ModuleError(plugin, err)
	}
	for _, span := range f.result.Kept {
		for i := first + span.First; i < first+span.End && !f.full(); i++ {
			if f.Before.IsZero() || time.UnixMilli(records[i].Timestamp).Before(f.Before) {
				f.kept = append(f.kept, i)
				f.matches++
			}
		}
	}
	if f.full() {
		end = f.kept[len(f.kept)-1] + 1
	}
	p.count(base, records[first:end], f.result.Faults)
	return end, nil
}

// build makes a batch of f.kept that ends at or before an offset.
func (f *Filter) build(b record.Batch, next int64) (_ []byte, err error) {
	d := &f.unpacker.Decoded
	switch {
	case len(f.kept) == 0:
		return nil, nil
	case len(f.kept) == len(d.Records) && b.NextOffset() <= next:
		return b, nil
	}
	f.builder.ReplaceSpan(d, 0, d.Records[f.kept[len(f.kept)-1]].OffsetDelta)
	for _, i := range f.kept {
		f.builder.AppendFrom(d, i, i+1)
	}
	f.built, err = f.builder.Build(f.built[:0])
	return f.built, err
}

// count adds searched records to the progress. The faults can also concern later records.
func (p *Partition) count(base int64, searched []record.Record, faults []pipeline.Fault) {
	p.Progress.Searched += int64(len(searched))
	for _, fault := range faults {
		if fault.Source >= len(searched) {
			continue
		}
		if p.Progress.Unevaluated++; p.Progress.Unevaluated == 1 {
			offset := base + int64(searched[fault.Source].OffsetDelta)
			p.Progress.FirstUnevaluated = &api.UnevaluatedRecord{Offset: offset, Reason: fault.Message}
		}
	}
}

// unreadable keeps the code of a lack of memory.
func (p *Partition) unreadable(err error) error {
	if errors.As(err, new(*errcode.Error)) {
		return fmt.Errorf("search %s/%d: %w", p.Name, p.Number, err)
	}
	return errcode.New(errcode.CorruptMessage, "search %s/%d: %w", p.Name, p.Number, err).InStorage()
}
