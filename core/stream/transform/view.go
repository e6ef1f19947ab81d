package transform

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Read is a read through a view's pipeline, or one of the reader's own.
type Read struct {
	Pipeline  *Pipeline
	Name      string // the topic or view that is read, as the pipeline sees it
	Partition int32
	Source    string // the topic's partition, for errors
	AdHoc     bool   // the pipeline belongs to this fetch
	Limit     int    // bytes after which no further batch is run
	// Until is the time after which no further batch is run; zero for none. The first batch is always run.
	Until time.Time
	// Tombstones stands for metadata.HiddenRowsTombstone. It must be the same in all reads through a Pipeline.
	Tombstones bool
}

// maxViewBatch bounds the batches that a view makes. Larger ones than a topic can have are given in parts.
const maxViewBatch = 16 << 20

// Through appends to dst what the pipeline leaves of batches, until Limit bytes have been added. next is the
// offset after the last record that was run, or from when none was; it may lie within a batch. Offsets stay the
// source's. What was appended before an error is sound. If dst is empty and the pipeline changes nothing, nothing is copied:
// out is the beginning of batches. At a record that on_error=pause stops at, next is its offset and the error INVALID_RECORD.
func (r Read) Through(ctx context.Context, budget *record.Budget, dst, batches []byte, from int64) (out []byte, next int64, err error) {
	x := GetTransformer()
	defer PutTransformer(x)
	v := viewed{source: batches, built: dst, next: from}
	for batch, err := range record.All(batches) {
		if err != nil {
			return v.bytes(), v.next, fmt.Errorf("read %s: %w", r.Source, err)
		}
		if r.Limit <= 0 || v.next > from && r.Expired() {
			break
		}
		had := len(v.bytes())
		if err := r.batch(ctx, budget, x, &v, batch); err != nil || v.next < batch.NextOffset() {
			return v.bytes(), v.next, err
		}
		r.Limit -= len(v.bytes()) - had
	}
	return v.bytes(), v.next, nil
}

// Expired reports whether Until has passed.
func (r Read) Expired() bool { return !r.Until.IsZero() && time.Now().After(r.Until) }

// batch adds the output for one batch, from the cache if another reader has computed it.
func (r Read) batch(ctx context.Context, budget *record.Budget, x *Transformer, v *viewed, b record.Batch) (err error) {
	var own *viewEntry
	var result *viewResult
	if v.next < b.NextOffset() {
		if result, own = r.Pipeline.views.find(ctx, r.Pipeline, r.Partition, b); result != nil {
			v.addResult(b, result)
			return nil
		}
	}
	defer func() { r.Pipeline.views.finish(own, result) }()
	if err := x.Decode(ctx, budget, b); err != nil {
		return codedError(err, "read %s: %w", r.Source, err).InStorage()
	}
	defer x.Release()
	had := len(v.bytes())
	v.repeatable = false
	v.next, err = r.through(ctx, x, v, v.next)
	if own != nil && err == nil && v.repeatable {
		if result = (&viewResult{unchanged: x.Untouched()}); !result.unchanged {
			result.batches = v.bytes()[had:]
		}
	}
	return err
}

// repeatable reports whether the last Run gave the output of the whole batch for every reader. The parts of a large
// batch depend on the reader's offset and limit, and a failure can be temporary.
func (x *Transformer) repeatable() bool {
	failed := func(v pipeline.Verdict) bool { return v.Failed }
	return x.start == 0 && x.end == len(x.decoded.Records) && !slices.ContainsFunc(x.Result.Verdicts, failed) &&
		firstPause(&x.Result, 0) == nil
}

// viewed is what a read has made of its batches so far. They are not copied until the pipeline changes one.
type viewed struct {
	source    []byte
	unchanged int // bytes at the start of source that are the result, while built is empty
	built     []byte
	copying   bool // a batch was changed or left out

	next       int64 // the offset after the last record that was run
	repeatable bool  // of the latest batch; see Transformer.repeatable
}

func (v *viewed) bytes() []byte {
	if v.unchanged > 0 {
		return v.source[:v.unchanged]
	}
	return v.built
}

// add adds what is left of the batch at hand, for which Begin was given built.
func (v *viewed) add(x *Transformer) error {
	if x.Untouched() {
		v.addUnchanged(x.decoded.Batch())
		return nil
	}
	built, err := x.End()
	if err == nil {
		v.setBuilt(built)
	}
	return err
}

func (v *viewed) addResult(b record.Batch, r *viewResult) {
	v.next = b.NextOffset()
	if r.unchanged {
		v.addUnchanged(b)
	} else {
		v.setBuilt(append(v.built, r.batches...))
	}
}

func (v *viewed) addUnchanged(b record.Batch) {
	if !v.copying && len(v.built) == 0 {
		v.unchanged += len(b)
	} else {
		v.setBuilt(append(v.built, b...))
	}
}

// setBuilt replaces built, and puts the unchanged batches before it.
func (v *viewed) setBuilt(built []byte) {
	v.built, v.unchanged, v.copying = slices.Insert(built, 0, v.source[:v.unchanged]...), 0, true
}

// through takes the batch at hand through the pipeline, from an offset on and part by part, until there are Limit bytes.
func (r Read) through(ctx context.Context, x *Transformer, v *viewed, from int64) (next int64, err error) {
	batch := x.decoded.Batch()
	in := Input{Topic: r.Name, Partition: r.Partition, Place: abi.PlaceView, MayStay: true, Brief: true}
	in.Leave = func(l *pipeline.Leaving) error {
		hopcount.Sinks.Keep(l.Record, &x.Records()[l.Source])
		return RefuseRoute(l)
	}
	x.Begin(v.built, RebuildOptions{MaxBatchBytes: maxViewBatch, FirstOnly: true})
	behind := func() int64 { return batch.BaseOffset() + int64(x.Behind()) }
	var stop error
	for stop == nil && x.Built() < r.Limit && x.Next() {
		if behind() <= from {
			x.Skip()
			continue
		}
		stopped, err := r.runToPause(ctx, x, in, from)
		if err != nil {
			return from, codedError(err, "read %s through %q: %w", r.Source, r.Name, err).InStorage()
		}
		if stopped {
			stop = r.stopError(behind())
		}
		if stopped && (x.end == 0 || batch.BaseOffset()+int64(x.delta(x.end-1)) < from) { // nothing precedes the record
			return behind(), stop
		}
		if x.start == x.end {
			break
		}
		v.repeatable = x.repeatable()
		r.count(x, from)
		if behind() <= from { // Run has shortened the part
			x.Skip()
		} else if err := x.keep(r.tombstones(x)); err != nil {
			return from, fmt.Errorf("read %s: %w", r.Source, err)
		}
	}
	if err := v.add(x); err != nil {
		return from, fmt.Errorf("read %s: %w", r.Source, err)
	}
	return behind(), stop
}

// tombstones returns one for each record with a key that the last run has hidden, if the view has them.
func (r Read) tombstones(x *Transformer) (tombstones []pipeline.Emitted) {
	if !r.Tombstones || x.Result.Unchanged() {
		return nil
	}
	shown := x.emitted(nil)
	for i := range x.Records() {
		for len(shown) > 0 && shown[0].Source < i {
			shown = shown[1:]
		}
		if row := &x.Records()[i]; row.Key != nil && (len(shown) == 0 || shown[0].Source > i) {
			tombstones = append(tombstones, pipeline.Emitted{Record: HiddenRow(row), Source: i})
		}
	}
	return tombstones
}

// HiddenRow returns the tombstone that stands for a hidden record with a key. It omits the headers, which no stage has masked.
func HiddenRow(row *record.Record) *record.Record {
	tombstone := &record.Record{Key: row.Key, Timestamp: row.Timestamp, OffsetDelta: row.OffsetDelta}
	hopcount.Sinks.Keep(tombstone, row)
	return tombstone
}

// runToPause runs the part at hand. If a record from an offset on pauses the read, it ends the part before that record, and
// runs the shorter part unless that is empty.
func (r Read) runToPause(ctx context.Context, x *Transformer, in Input, from int64) (stopped bool, _ error) {
	for x.start < x.end {
		end := x.end
		if err := x.Run(ctx, r.Pipeline, in); err != nil {
			return false, err
		}
		pause := firstPause(&x.Result, x.firstFrom(from))
		if pause == nil {
			return stopped && x.end == end, nil // if Run has halved the part, the record is not next
		}
		x.end, x.pending, stopped = x.start+pause.Source, x.pending[:0], true
	}
	return stopped, nil
}

// firstFrom returns the index of the first record of the part at hand that is not before an offset.
func (x *Transformer) firstFrom(offset int64) (first int) {
	records, base := x.Records(), x.decoded.Batch().BaseOffset()
	for first < len(records) && base+int64(records[first].OffsetDelta) < offset {
		first++
	}
	return first
}

// count adds the records of the last run, from an offset on, to the account of the view.
func (r Read) count(x *Transformer, from int64) {
	var t account.Tally
	t.AddResult(&x.Result, x.firstFrom(from), len(x.Records()))
	r.Pipeline.Count(t)
}

// RefuseRoute is the Leave of views: they show records and write none.
func RefuseRoute(l *pipeline.Leaving) error {
	if l.Topic == "" {
		return nil
	}
	return fmt.Errorf("a view cannot route records (to %q); use a write pipeline or a derivation", l.Topic)
}

// checkSplit refuses the plugin split in a view or fetch, which would lose all parts of a record but the first. A view that
// already has the plugin can still be updated.
func (l *Loader) checkSplit(ctx context.Context, image *metadata.Image, spec Spec) error {
	if spec.Place != abi.PlaceView || spec.Trial {
		return nil
	}
	find := func(stages []metadata.Stage) int {
		all, _ := l.describeAll(ctx, image, stages) // compile reports the error
		return all.index(builtin.Splits)
	}
	at := find(spec.Stages)
	if old := image.View(spec.Output); at < 0 || old != nil && find(old.Stages) >= 0 {
		return nil
	}
	return errcode.New(errcode.InvalidPipeline, "stage %d: a view or fetch returns one record per offset, so split would lose "+
		"all elements but the first; use a derivation", at).With("stage", at)
}
