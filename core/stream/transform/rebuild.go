package transform

import (
	"errors"
	"slices"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// rebuild makes batches of what a pipeline left of the batch at hand for its own topic, in the order of their sources.
// Together they span the offsets of that batch, and its producer's sequences. A record keeps the offset of its source
// unless added records displace it; see place. A draft has no offsets that anybody counts on: what is left of it gets
// consecutive ones. One batch becomes several where it would be over a limit, which is measured as it is stored.
type rebuild struct {
	RebuildOptions
	had     int    // length of out when the batch was begun
	out     []byte // what is built so far
	extras  []byte // batches without a producer, of the records beyond the offsets of the batch
	taken   int    // records of the batch that out stands for
	next    int32  // the first offset delta that out does not span yet
	builder record.Builder
}

// RebuildOptions say what the batches that take the place of another one shall be like.
type RebuildOptions struct {
	MaxBatchBytes int
	// Span keeps the offsets behind the last record that is left, also when none is: for what follows the batch, or the
	// sequences of its producer.
	Span bool
	// FirstOnly leaves out what is more than one record for one: there are no offsets for it in a view.
	FirstOnly bool
}

// Begin makes ready to append to dst what a pipeline leaves of the batch at hand.
func (x *Transformer) Begin(dst []byte, o RebuildOptions) {
	r := &x.rebuild
	r.RebuildOptions, r.had, r.out, r.extras, r.taken, r.next = o, len(dst), dst, nil, 0, 0
}

// Keep takes over what the pipeline left of the part at hand. A part that it left as it was is taken over with the next
// one that it did not, or with the end.
func (x *Transformer) Keep() error { return x.keep(nil) }

// keep is Keep with further records for the batch, which are sorted by source and precede the others of their source.
func (x *Transformer) keep(inserted []pipeline.Emitted) error {
	draft := x.decoded.Batch() == nil
	inPlace := len(inserted) == 0 && (draft || x.rebuild.next <= x.delta(x.start))
	if inPlace && x.Result.Unchanged() {
		return nil
	}
	if err := x.keepAsItWas(x.start); err != nil {
		return err
	}
	x.rebuild.taken = x.end
	if inPlace && x.Result.OnlyFiltered() {
		left := x.asTheyWere(x.Result.Kept, x.start, x.Result.Left())
		return x.build(left, x.spanned(left))
	}
	own, extras := x.emitted(inserted), []pipeline.Emitted(nil)
	if !draft {
		own, extras = x.place(own)
	}
	left := records{own: own, first: x.start, n: len(own), anew: draft}
	if err := x.build(left, x.spanned(left)); err != nil {
		return err
	}
	return x.build(records{own: extras, n: len(extras), anew: true}, 0)
}

// emitted lists the records that the part at hand became, in the order in which they are stored.
func (x *Transformer) emitted(inserted []pipeline.Emitted) []pipeline.Emitted {
	own := x.Result.Own
	if x.Result.Brief() {
		own = make([]pipeline.Emitted, 0, x.Result.Left())
		for _, s := range x.Result.Kept {
			for i := s.First; i < s.End; i++ {
				own = append(own, pipeline.Emitted{Record: &x.Records()[i], Source: i, Intact: true})
			}
		}
	}
	if len(inserted) > 0 {
		own = slices.Concat(inserted, own)
		slices.SortStableFunc(own, bySource)
	}
	if extra := func(e pipeline.Emitted) bool { return e.Extra }; x.rebuild.FirstOnly && slices.ContainsFunc(own, extra) {
		own = slices.DeleteFunc(slices.Clone(own), extra)
	}
	return own
}

func bySource(a, b pipeline.Emitted) int { return a.Source - b.Source }

// place gives each record the first free offset at or after that of its source. The batches of an idempotent producer
// must span exactly as many offsets as it sent sequences, so the records beyond the batch's last offset are returned
// as extras.
func (x *Transformer) place(all []pipeline.Emitted) (own, extras []pipeline.Emitted) {
	next, last := x.rebuild.next, x.decoded.LastOffsetDelta()
	var moved []record.Record // copies, because the input must not change
	for i := range all {
		e := &all[i]
		delta := max(next, x.delta(x.start+e.Source))
		if delta > last {
			return all[:i], all[i:]
		}
		if next = delta + 1; delta == e.OffsetDelta {
			continue
		}
		if moved == nil {
			moved = make([]record.Record, 0, min(len(all)-i, int(last-delta)+1))
		}
		moved = append(moved, *e.Record)
		e.Record, e.Intact = &moved[len(moved)-1], false
		e.OffsetDelta = delta
	}
	return all, nil
}

// spanned is the offset delta behind those that a batch of records is to span, if they are the last of the parts so far.
func (x *Transformer) spanned(l records) int32 {
	switch {
	case l.n == 0:
		return x.delta(x.end)
	case x.rebuild.Span:
		return max(x.delta(x.end), x.lastDelta(l)+1)
	}
	return x.lastDelta(l) + 1
}

// Skip leaves the part at hand out, instead of Run and Keep. What is built begins behind it: it can only be one of the
// first parts.
func (x *Transformer) Skip() { x.rebuild.taken, x.rebuild.next = x.end, x.delta(x.end) }

// Built is how many bytes there are so far, without the parts that Keep has still to take over.
func (x *Transformer) Built() int { return len(x.rebuild.out) - x.rebuild.had }

// Behind is the first offset delta behind the parts so far.
func (x *Transformer) Behind() int32 { return x.delta(x.end) }

// delta is the offset delta of record i of the batch at hand; the one behind the batch for its end.
func (x *Transformer) delta(i int) int32 {
	if i < len(x.decoded.Records) {
		return x.decoded.Records[i].OffsetDelta
	}
	return x.decoded.LastOffsetDelta() + 1
}

// Untouched reports that the pipeline left the whole batch as it was.
func (x *Transformer) Untouched() bool {
	return x.rebuild.taken == 0 && x.end == len(x.decoded.Records) && x.decoded.Batch() != nil
}

// End returns dst with all that came of the parts so far. That is nothing when nothing is left of them, unless Span asks
// for an empty batch.
func (x *Transformer) End() ([]byte, error) {
	r := &x.rebuild
	d := x.decoded
	if x.Untouched() {
		return append(r.out, d.Batch()...), nil
	}
	if err := x.keepAsItWas(x.end); err != nil {
		return nil, err
	}
	if end := x.delta(x.end); r.Span && r.next < end {
		r.builder.ReplaceSpan(d, r.next, end-1)
		var err error
		if r.out, err = r.builder.Build(r.out); err != nil {
			return nil, err
		}
	}
	return append(r.out, r.extras...), nil
}

// keepAsItWas takes over the records up to the one at end as the batch has them.
func (x *Transformer) keepAsItWas(end int) error {
	from := x.rebuild.taken
	if from >= end {
		return nil
	}
	x.rebuild.taken = end
	return x.build(x.asTheyWere([]pipeline.Span{{First: from, End: end}}, 0, end-from), x.delta(end))
}

// records are some that follow each other in batches: those that a pipeline left, or those that it did not touch.
type records struct {
	own   []pipeline.Emitted
	kept  []pipeline.Span // in place of own: the batch's own records
	first int             // place in the batch of the one that kept, and sources of own, count from
	n     int             // how many there are
	anew  bool            // they are numbered anew, as they have no offsets in the batch, or it has none
}

// asTheyWere are n records of the batch at hand, where spans say, counted from first.
func (x *Transformer) asTheyWere(spans []pipeline.Span, first, n int) records {
	return records{kept: spans, first: first, n: n, anew: x.decoded.Batch() == nil}
}

// firstDelta is the offset delta of the first of some records.
func (x *Transformer) firstDelta(l records) int32 {
	if l.own == nil {
		return x.delta(l.first + l.kept[0].First)
	}
	return l.own[0].OffsetDelta
}

func (x *Transformer) lastDelta(l records) int32 {
	if l.own == nil {
		return x.delta(l.first + l.kept[len(l.kept)-1].End - 1)
	}
	return l.own[l.n-1].OffsetDelta
}

// halves divides the records.
func (l records) halves() (a, b records) {
	a, b = l, l
	a.n = l.n / 2
	b.n = l.n - a.n
	if l.own != nil {
		a.own, b.own = l.own[:a.n], l.own[a.n:]
		return a, b
	}
	left, i := a.n, 0
	for ; l.kept[i].End-l.kept[i].First <= left; i++ {
		left -= l.kept[i].End - l.kept[i].First
	}
	a.kept, b.kept = slices.Clone(l.kept[:i+1]), slices.Clone(l.kept[i:])
	a.kept[i].End = l.kept[i].First + left
	b.kept[0].First = a.kept[i].End
	return a, b
}

// build appends records as a batch that spans the offsets from where the one before ended up to, without, end; as several
// when it would be over a limit. A record that stands alone is over one only if it came so, see Topic.Fits.
func (x *Transformer) build(l records, end int32) error {
	r, dst := &x.rebuild, &x.rebuild.out
	switch {
	case l.n == 0:
		return nil // what comes next spans its offsets, or the end does
	case l.anew:
		if x.decoded.Batch() != nil {
			dst = &r.extras
		}
		r.builder.Reset(record.BuilderOptions{Codec: x.decoded.Codec()})
	default:
		r.builder.ReplaceSpan(x.decoded, r.next, end-1)
	}
	err := record.ErrTooLarge
	if x.fill(l) {
		*dst, err = r.builder.BuildWithin(*dst, r.MaxBatchBytes)
	}
	if errors.Is(err, record.ErrTooLarge) {
		if l.n > 1 {
			a, b := l.halves()
			if err := x.build(a, x.firstDelta(b)); err != nil {
				return err
			}
			return x.build(b, end)
		}
		*dst, err = r.builder.Build(*dst)
	}
	if dst == &r.out {
		r.next = end
	}
	return err
}

// fill appends records to the batch that is being built; false when they are too many for one.
func (x *Transformer) fill(l records) bool {
	w := &x.rebuild.builder
	for i := 0; i < len(l.own); {
		next := i + 1
		if l.anew || !l.own[i].Intact {
			w.AppendRef(l.own[i].Record)
		} else {
			from := l.own[i].Source
			for next < len(l.own) && l.own[next].Intact && l.own[next].Source == from+next-i {
				next++
			}
			w.AppendFrom(x.decoded, l.first+from, l.first+from+next-i)
		}
		if i>>10 != next>>10 && !w.Holds(limits) { // now and then
			return false
		}
		i = next
	}
	for _, s := range l.kept { // of a part of the batch, see partBytes
		from, to := l.first+s.First, l.first+s.End
		if !l.anew {
			w.AppendFrom(x.decoded, from, to)
			continue
		}
		for i := from; i < to; i++ {
			w.Append(x.decoded.Records[i])
		}
	}
	return w.Holds(limits)
}
