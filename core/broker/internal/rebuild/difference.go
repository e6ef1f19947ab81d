package rebuild

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// difference makes one output equal to its stand-in.
//
// An attempt first fences earlier attempts at the output, and then reads the output to its end. It therefore finds the part of
// the difference that they have written, and omits it.
type difference struct {
	*run
	output, standIn *metadata.Topic
	admission       produce.Admission
	rows            *comparison
	unpacker        record.Unpacker

	origin    string
	fence     partition.Fence
	positions []int64 // by partition of the output; they count the appends, so that a repeated one writes nothing

	// In each partition of the output, only derivations have written the records from others up to before.
	others, before []int64
	lossy          bool // the rows of producers are removed like any others
}

func (r *run) newDifference(b *metadata.Rebuild, s metadata.StandIn) (*difference, error) {
	image, of := r.Meta.Image(), b.Copy
	d := &difference{run: r, output: image.Topic(s.Topic), standIn: image.Topic(s.Name), lossy: b.Lossy && !b.Mixed}
	if d.output == nil || d.standIn == nil {
		return nil, errSuperseded
	}
	d.origin, d.fence.Origin = derive.RebuildOrigins(of.Steps()[len(of.Steps())-1].ID)
	d.fence.Epoch = r.attempt
	store, err := r.Store.NewCopy()
	if err != nil {
		return nil, err
	}
	d.rows = newComparison(store)
	if s.Letters {
		d.rows.lettersOf, d.rows.recomputed = r.name, of.Backfill != nil
		if old := image.Derivation(r.name); old != nil && of.RecomputesEvents() {
			d.rows.formerRun = strconv.AppendUint(nil, old.ID, 10)
		}
	}
	wrote := slices.ContainsFunc(flows.Of(image).From(flow.Derivation.Named(r.name)), func(e flow.Edge) bool {
		return e.To.Name == s.Topic && !e.Possible
	})
	d.rows.keepsOthers = !wrote || flows.HasOtherWriter(image, s.Topic, r.name)
	if d.admission, err = r.Topics.Admission(s.Topic); err != nil {
		store.Drop()
		return nil, err
	}
	return d, nil
}

func (d *difference) close() {
	d.admission.Release()
	d.rows.store.Drop()
}

// load reads both topics.
func (d *difference) load(ctx context.Context) (err error) {
	if d.positions, err = d.claim(ctx, d.origin); err != nil {
		return err
	}
	if d.before, err = d.ends(ctx, d.output, true); err != nil {
		return err
	}
	if d.others, err = d.claim(ctx, partition.OthersOrigin); err != nil {
		return err
	}
	if err := d.read(ctx, d.output, d.before, func(p piece) error { return d.add(ctx, stored, p) }); err != nil {
		return err
	}
	ends, err := d.ends(ctx, d.standIn, true)
	if err != nil {
		return err
	}
	if err := d.read(ctx, d.standIn, ends, func(p piece) error { return d.admit(ctx, p) }); err != nil {
		return err
	}
	return d.rows.flush(ctx)
}

// claim returns the positions of an origin in the partitions of the output.
func (d *difference) claim(ctx context.Context, origin string) (all []int64, _ error) {
	for number := range d.output.Partitions {
		to, err := d.destination(number)
		if err != nil {
			return nil, err
		}
		at, _, err := to.Claim(ctx, d.fence, origin)
		if err != nil {
			return nil, err
		}
		all = append(all, at.Next)
	}
	return all, nil
}

// checkOthers refuses a difference that spares a row, which either belongs to a producer or is an outdated result.
func (d *difference) checkOthers() (err error) {
	for from := firstEntry; from != "" && err == nil && !d.rows.spared && slices.Max(d.others) > 0; {
		from, err = d.rows.changes(from, time.Time{}, func(int32, *record.Record) error { return nil })
	}
	if !d.rows.spared {
		return err
	}
	return refusal{fmt.Errorf("topic %s has rows that are not among the new results, and that a producer may have written; start the "+
		"rebuild again, with allow_mixed (--allow-mixed) to keep them or with allow_data_loss (--allow-data-loss) to remove them", d.output.Name)}
}

// adopt declares the rows of the output to be the derivation's own, unless others were kept.
func (d *difference) adopt(ctx context.Context) error {
	if d.rows.keepsOthers || d.rows.spared || d.rows.lettersOf != "" {
		return nil
	}
	for number, end := range d.others {
		to, err := d.destination(int32(number))
		if err == nil && end > 0 {
			_, err = to.Append(ctx, partition.Append{Positions: []partition.Position{partition.OffsetPosition(partition.OthersOrigin, end)}, Fence: d.fence})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *difference) destination(number int32) (*produce.Destination, error) {
	to, err := d.Topics.Find(transform.Topic{ID: d.output.ID, Name: d.output.Name}, number)
	if err == nil {
		to.Through = d.admission.Version()
	}
	return to, err
}

// piece is the records of a batch from an offset on.
type piece struct {
	number int32
	batch  record.Batch
	from   int64
}

// read visits the batches of a topic at least up to some ends, in the order of each partition. They are valid during the visit.
func (d *difference) read(ctx context.Context, t *metadata.Topic, ends []int64, visit func(piece) error) (err error) {
	next := make([]int64, t.Partitions)
	for err == nil && !slices.EqualFunc(next, ends, func(at, end int64) bool { return at >= end }) {
		err = d.Log.Fetch(ctx, t, slices.Clone(next), lastPoll, func(number int32, f *lookup.Fetched) error {
			if f.PastEnd {
				return fmt.Errorf("a former leader has answered for %s/%d", t.Name, number)
			}
			from := next[number]
			next[number] = max(f.Next, f.LogStart)
			return eachBatch(f.Batches, func(b record.Batch) error { return visit(piece{number, b, from}) })
		})
		err = cmp.Or(err, ctx.Err())
	}
	return err
}

func eachBatch(batches []byte, visit func(record.Batch) error) error {
	for batch, err := range record.All(batches) {
		if err == nil && !batch.IsControl() {
			err = visit(batch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// eachRecord holds a share of the budget for unpacking, so visit must not wait for another.
func (d *difference) eachRecord(ctx context.Context, p piece, visit func(*record.Record) error) error {
	if err := d.unpacker.Decode(ctx, d.Unpack, p.batch); err != nil {
		return err
	}
	defer d.unpacker.Release()
	for i := range d.unpacker.Records {
		r := &d.unpacker.Records[i]
		if p.batch.BaseOffset()+int64(r.OffsetDelta) < p.from {
			continue
		}
		if err := visit(r); err != nil {
			return err
		}
	}
	return nil
}

func (d *difference) add(ctx context.Context, to side, p piece) error {
	keys := d.Loader.OpenKeys(ctx, d.output.Name)
	defer keys.Close()
	d.rows.keys.decode = keys.JSON
	return d.eachRecord(ctx, p, func(r *record.Record) error {
		offset := p.batch.BaseOffset() + int64(r.OffsetDelta)
		return d.rows.add(ctx, to, p.number, *r, to == stored && !d.lossy && (offset < d.others[p.number] || offset >= d.before[p.number]))
	})
}

// admit adds records of the stand-in as the output would store them, after its write pipeline.
func (d *difference) admit(ctx context.Context, p piece) error {
	if d.admission.Version() == 0 {
		return d.add(ctx, rebuilt, p)
	}
	sorted := transform.NewOutputs(d.Topics, nil)
	if err := d.eachRecord(ctx, p, func(r *record.Record) error { return sorted.AddRef(d.output.Name, p.number, r, int(r.OffsetDelta)) }); err != nil {
		return err
	}
	outputs, err := sorted.Finish()
	for i := 0; err == nil && i < len(outputs); i++ {
		var batches []byte
		if batches, err = d.admission.Run(ctx, outputs[i]); err == nil {
			err = eachBatch(batches, func(b record.Batch) error { return d.add(ctx, rebuilt, piece{number: p.number, batch: b}) })
		}
	}
	if errcode.Is(err, errcode.InvalidRecord) {
		return refusal{err}
	}
	return err
}

// write appends the difference, and makes the output durable.
func (d *difference) write(ctx context.Context) error {
	for from := firstEntry; from != ""; {
		// The tombstones precede the rows, so that a reader of all partitions keeps a row that moves to another one.
		removals, rows := transform.NewOutputs(d.Topics, nil), transform.NewOutputs(d.Topics, nil)
		var err error
		from, err = d.rows.changes(from, time.Now(), func(number int32, r *record.Record) error {
			if r.Value == nil {
				return removals.AddRef(d.output.Name, number, r, 0)
			}
			return rows.AddRef(d.output.Name, number, r, 0)
		})
		if err == nil {
			err = d.append(ctx, removals)
		}
		if err == nil {
			err = d.append(ctx, rows)
		}
		if err != nil {
			return err
		}
	}
	if err := d.adopt(ctx); err != nil {
		return err
	}
	return d.sync(ctx, d.output)
}

func (d *difference) append(ctx context.Context, sorted *transform.Outputs) error {
	outputs, err := sorted.Finish()
	if err != nil {
		return err
	}
	for _, o := range outputs {
		to, err := d.destination(o.Number)
		if err != nil {
			return err
		}
		d.positions[o.Number]++
		position := partition.OffsetPosition(d.origin, d.positions[o.Number])
		if _, err := to.Append(ctx, partition.Append{Data: o.Data(), Positions: []partition.Position{position}, Fence: d.fence}); err != nil {
			return err
		}
	}
	return ctx.Err()
}
