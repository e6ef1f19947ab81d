package transform

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// partBytes is how much of a batch, unpacked, goes through a pipeline at a time: a batch of a few KiB may unpack to 64 MiB,
// and what each stage makes of it is in memory at the same time.
const partBytes = 4 << 20

// smallPartBytes lets a part stay in the CPU's cache from the first stage to the last; see Pipeline.partBytes.
const smallPartBytes = 256 << 10

// Input describes the batches that a pipeline is given.
type Input struct {
	Topic     string
	Partition int32
	Place     abi.Place
	// Leave is asked about every record that is about to leave the pipeline, see pipeline.Input; nil allows everything.
	Leave func(*pipeline.Leaving) error
	// Rekey is asked about every record that the plugin rekey passes on, see pipeline.Input; nil allows everything.
	Rekey func(pipeline.Rekeying) error
	// Waive is as in pipeline.Input.
	Waive func(source int) (deadLetterTopic string, waived bool)
	// MayStay says that Leave need not be asked about records that stay as they were.
	MayStay bool
	// Brief says that Result may be so, see pipeline.Result.
	Brief bool
	// Trial is as in pipeline.Input.
	Trial *engine.Trial
}

// Transformer runs a pipeline over batches, one at a time and each in parts of bounded size, and builds what comes of
// them. It owns scratch memory. Not for concurrent use.
//
//	err := x.Decode(ctx, budget, batch)
//	defer x.Release()
//	for x.Next() {
//		err := x.Run(ctx, pipeline, input)
//		... x.Result, of x.Records() ...
//	}
//
// To build what is left for the batch's own topic, call Begin before the loop, Keep after every Run, and End.
type Transformer struct {
	// Result is what the last Run made, valid until the next.
	Result pipeline.Result

	unpacker   record.Unpacker
	unpacked   bool            // decoded is the unpacker's
	decoded    *record.Decoded // the batch at hand
	start, end int             // the part at hand: records of decoded
	pending    []int           // ends of the parts that Run has split off, the next one last
	rebuild    rebuild
}

var transformers = sync.Pool{New: func() any { return new(Transformer) }}

// GetTransformer takes a transformer for a while; its memory is used again after PutTransformer.
func GetTransformer() *Transformer { return transformers.Get().(*Transformer) }

// PutTransformer gives a transformer back. It must not be used afterwards.
func PutTransformer(x *Transformer) { transformers.Put(x) }

// Decode makes a batch the one at hand; after a success it is to be given back with Release. The caller must
// hold no share of the budget. Errors: those of record.Unpacker.
func (x *Transformer) Decode(ctx context.Context, budget *record.Budget, batch record.Batch) error {
	if err := x.unpacker.Decode(ctx, budget, batch); err != nil {
		return err
	}
	x.decoded, x.unpacked, x.start, x.end = &x.unpacker.Decoded, true, 0, 0
	return nil
}

// take is Decode, unless the batch is decoded already; then its records stay its owner's.
func (x *Transformer) take(ctx context.Context, budget *record.Budget, b *Batch) error {
	if b.Decoded == nil {
		return x.Decode(ctx, budget, b.Data)
	}
	x.decoded, x.unpacked, x.start, x.end = b.Decoded, false, 0, 0
	return nil
}

// Release gives the batch at hand back.
func (x *Transformer) Release() {
	if x.unpacked {
		x.unpacker.Release()
	}
	x.decoded, x.unpacked, x.pending = nil, false, x.pending[:0]
	x.rebuild.out, x.rebuild.extras = nil, nil // they are the caller's
}

// Next moves on to the next part of the batch at hand; false behind the last.
func (x *Transformer) Next() bool { return x.next(partBytes) }

func (x *Transformer) next(size int) bool {
	if n := len(x.pending) - 1; n >= 0 {
		x.start, x.end, x.pending = x.end, x.pending[n], x.pending[:n]
		return true
	}
	x.start, x.end = x.end, x.decoded.Part(x.end, size)
	return x.start < x.end
}

// Records are those of the part at hand.
func (x *Transformer) Records() []record.Record { return x.decoded.Records[x.start:x.end] }

// All are the records of the batch at hand. After Decode, the caller may change their fields.
func (x *Transformer) All() []record.Record { return x.decoded.Records }

// Place is the place in the batch of record i of the part at hand.
func (x *Transformer) Place(i int) int { return x.start + i }

// Codec is how the batch at hand is compressed.
func (x *Transformer) Codec() record.Codec { return x.decoded.Codec() }

// Run takes the part at hand through a pipeline, into Result. The error is that of Pipeline.Run.
//
// In a view or derivation, no producer can send smaller batches. There, Run halves a part whose output is too large, and
// leaves the rest to Next. The split depends only on the part, so a repeated read makes the same calls.
func (x *Transformer) Run(ctx context.Context, p *Pipeline, in Input) error {
	baseOffset, nonce := int64(-1), uint64(0) // offsets are not known before the append
	if b := x.decoded.Batch(); in.Place == abi.PlaceWrite {
		nonce = nonceOf(b)
	} else if b != nil {
		baseOffset = b.BaseOffset()
	}
	for {
		err := p.Run(ctx, pipeline.Input{
			Topic: in.Topic, Partition: in.Partition, Place: in.Place, BaseOffset: baseOffset, Nonce: nonce,
			Records: x.Records(), Leave: in.Leave, Rekey: in.Rekey, Waive: in.Waive, MayStay: in.MayStay, Brief: in.Brief,
			MaySplit: in.Place != abi.PlaceWrite, Trial: in.Trial,
		}, &x.Result)
		if !errors.Is(err, pipeline.ErrSplit) {
			return err
		}
		x.pending, x.end = append(x.pending, x.end), (x.start+x.end)/2
	}
}

// nonceOf identifies a produced batch, which is nil for a draft. Only a batch with a sequence can be recognized when it
// is retried, and its retry must be routed like the first attempt.
func nonceOf(b record.Batch) uint64 {
	if b == nil || !b.HasSequence() {
		return rand.Uint64()
	}
	var id [14]byte
	binary.LittleEndian.PutUint64(id[0:], uint64(b.ProducerID()))
	binary.LittleEndian.PutUint16(id[8:], uint16(b.ProducerEpoch()))
	binary.LittleEndian.PutUint32(id[10:], uint32(b.BaseSequence()))
	return xxhash.Sum64(id[:])
}
