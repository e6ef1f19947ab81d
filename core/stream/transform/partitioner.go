package transform

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/abi"
)

// AnyPartition leaves the choice of the partition to the broker: by key, or in turn without one.
const AnyPartition int32 = abi.ByKey

// Topic is what must be known of a topic to sort records into its partitions. It is one state of the
// topic: whoever uses it twice gets the same partition for the same key.
type Topic struct {
	ID   metadata.TopicID
	Name string
	// Partitions is how many the metadata says there are, wherever they are.
	Partitions      int32
	MaxMessageBytes int
	// Turn is shared by everybody who writes to the topic: the next partition for records without a key.
	Turn *atomic.Uint32
}

// Check refuses the number of a partition that the topic does not have.
func (t Topic) Check(number int32) error {
	if number < 0 || number >= t.Partitions {
		return errcode.New(errcode.UnknownTopicOrPartition,
			"topic %q has partitions 0 to %d, there is no %d", t.Name, t.Partitions-1, number)
	}
	return nil
}

// Topics finds the topics that records go to.
type Topics interface {
	// Topic finds a topic that may be written to. Errors: UNKNOWN_TOPIC_OR_PARTITION, VIEW_READ_ONLY.
	Topic(name string) (Topic, error)
}

// PartitionerOptions say how records are collected. The zero value collects uncompressed batches.
type PartitionerOptions struct {
	Codec record.Codec // of the batches, until SetCodec
	// Drafts collects records without encoding them, for a pipeline to come: their bytes must stay until
	// what comes of them has been built.
	Drafts bool
	// Sticky, if set, sends all records without a key to the partition that Origin stands for, so that a
	// repetition finds them where they are.
	Sticky bool
	Origin int64
	// AnyTime makes the same batches of the same records whatever their timestamps are: of small records, smaller ones.
	AnyTime bool
	// Skip, if set, leaves out a record that its partition has already.
	Skip func(number int32, index int) (bool, error)

	// Pooled saves a copy of most uncompressed batches. The batches are then valid until Outputs.Release.
	Pooled bool

	// oversize accepts a record above max.message.bytes, in a batch of its own.
	oversize bool
	// Reserve, if set, is called by Split before it needs more memory for copies of records.
	Reserve func(bytes int) error
}

// Partitioner sorts records into batches by partition. Not for concurrent use.
type Partitioner struct {
	topic             Topic
	options           PartitionerOptions
	keyless           int32             // partition of the records without a key; -1 until one comes
	parts             []*openBatch      // of the partitions that get something, by their numbers
	taken             int               // bytes of all records before compression
	indexed, reserved int               // by Split: records seen, and bytes passed to Reserve
	ready             int               // bytes of the sealed batches
	lent              []*record.Builder // whose memory those use; see PartitionerOptions.Pooled

	// few is room for what the usual request has: records for one partition.
	few struct {
		parts  [1]*openBatch
		part   openBatch
		sealed [1]Batch
		index  [1]int
		done   [1]Part
	}
}

// openBatch is a partition's batch that still takes records, and those that are finished.
type openBatch struct {
	number int32
	sealed []Batch

	builder *record.Builder // of builders; nil for a draft, and while there are no records
	draft   *record.Draft
	codec   record.Codec
	index   []int
	headers int // of all its records
	most    int // bytes that the batch has at most, whatever the timestamps of its records are
}

// builders keep the memory in which records are encoded.
var builders = sync.Pool{New: func() any { return new(record.Builder) }}

// NewPartitioner makes a partitioner for records of one request.
func NewPartitioner(t Topic, o PartitionerOptions) *Partitioner {
	p := &Partitioner{topic: t, options: o, keyless: -1}
	p.parts = p.few.parts[:0]
	if o.Sticky {
		p.keyless = int32(uint64(o.Origin) % uint64(t.Partitions))
	}
	return p
}

// choose picks a record's partition: by key with murmur2 as Kafka's clients do. All records of a
// request that have no key go to one partition, as with Kafka's sticky partitioner, and to the next
// one with the next request.
func (p *Partitioner) choose(key []byte) int32 {
	if key != nil {
		return record.PartitionForKey(key, p.topic.Partitions)
	}
	if p.keyless < 0 {
		p.keyless = int32(p.topic.Turn.Add(1) % uint32(p.topic.Partitions))
	}
	return p.keyless
}

// part is a partition's batch, made with its first record.
func (p *Partitioner) part(number int32) *openBatch {
	if at := min(int(number), len(p.parts)-1); at >= 0 && p.parts[at].number == number { // usually one or all partitions get records
		return p.parts[at]
	}
	at, found := slices.BinarySearchFunc(p.parts, number, func(o *openBatch, n int32) int { return cmp.Compare(o.number, n) })
	if found {
		return p.parts[at]
	}
	o := &p.few.part
	if len(p.parts) == 0 {
		o.sealed, o.index = p.few.sealed[:0], p.few.index[:0]
	} else {
		o = new(openBatch)
	}
	o.number = number
	p.parts = slices.Insert(p.parts, at, o)
	return o
}

// SetCodec says how the records that follow are compressed: as those were that they come of.
func (p *Partitioner) SetCodec(c record.Codec) { p.options.Codec = c }

// maxDeltas is what a record may take more in a batch of several than in one of its own.
const maxDeltas = 16

// Add puts a record, number index of the request, into its partition's batch. MESSAGE_TOO_LARGE is for a record that
// does not even fit into one of its own; compressed, if that is how it came.
func (p *Partitioner) Add(r record.Record, number int32, index int) error {
	return p.add(&r, number, index)
}

func (p *Partitioner) add(r *record.Record, number int32, index int) error {
	if number == AnyPartition {
		number = p.choose(r.Key)
	}
	if uint32(number) >= uint32(p.topic.Partitions) {
		return p.topic.Check(number)
	}
	if p.options.Skip != nil {
		if skip, err := p.options.Skip(number, index); skip || err != nil {
			return err
		}
	}
	size := record.SizeAlone(r)
	if err := limits.Check(r); err != nil {
		return tooLarge(p.topic, index, err)
	}
	large := size > p.topic.MaxMessageBytes
	if large && !p.options.oversize && p.options.Codec == record.CodecNone {
		return tooLarge(p.topic, index, sizeError(size, p.topic))
	}
	o := p.part(number)
	if len(o.index) > 0 && (o.codec != p.options.Codec || !p.takes(o, r, size)) {
		if err := p.seal(o); err != nil {
			return err
		}
	}
	if len(o.index) == 0 {
		p.reset(o)
	}
	o.add(r, index)
	o.most += size - record.HeaderSize + maxDeltas
	p.taken += size
	if large {
		return p.seal(o) // what it takes is known only now
	}
	return nil
}

// takes reports whether a further record, of a size alone, leaves the batch within all limits whatever its codec does.
func (p *Partitioner) takes(o *openBatch, r *record.Record, size int) bool {
	held := o.most
	if !p.options.AnyTime {
		held = o.bytes()
	}
	return held+size-record.HeaderSize+maxDeltas <= p.topic.MaxMessageBytes &&
		len(o.index) < limits.MaxRecords && o.headers+len(r.Headers) <= limits.MaxBatchHeaders
}

// reset begins a new batch. A draft that was sealed lives on, so each has its own memory.
func (p *Partitioner) reset(o *openBatch) {
	o.headers, o.most, o.codec = 0, record.HeaderSize, p.options.Codec
	if p.options.Drafts {
		o.draft = new(record.Draft)
		o.draft.Reset(p.options.Codec)
		return
	}
	o.builder = builders.Get().(*record.Builder)
	o.builder.Reset(record.BuilderOptions{Codec: p.options.Codec})
}

func (o *openBatch) bytes() int {
	if o.draft != nil {
		return o.draft.Bytes()
	}
	return o.builder.Bytes()
}

func (o *openBatch) add(r *record.Record, index int) {
	if len(o.index) == cap(o.index) { // append would grow a long list in small steps
		o.index = slices.Grow(o.index, len(o.index))
	}
	o.index = append(o.index, index)
	o.headers += len(r.Headers)
	if o.draft != nil {
		o.draft.Append(*r)
		return
	}
	o.builder.AppendRef(r)
}

// seal finishes an open batch. A batch of more than the limit is of one record, as takes sees to that.
func (p *Partitioner) seal(o *openBatch) error {
	b := Batch{Index: o.index}
	if o.draft != nil {
		decoded := o.draft.Decoded()
		b.Decoded, b.draftBytes = &decoded, o.draft.Bytes()
	} else {
		data, err := p.build(o)
		if errors.Is(err, record.ErrTooLarge) {
			return tooLarge(p.topic, o.index[0], err)
		}
		if err != nil {
			return fmt.Errorf("produce to %q: %w", p.topic.Name, err)
		}
		b.Data, o.builder = data, nil
	}
	o.sealed = append(o.sealed, b)
	p.ready += b.Bytes()
	o.index = nil
	return nil
}

// maxLentFactor keeps a small batch from holding a large builder while its append waits.
const maxLentFactor = 8

// build encodes an open batch. Its builder must not be used afterward.
func (p *Partitioner) build(o *openBatch) ([]byte, error) {
	size := o.builder.Bytes()
	lends := p.options.Pooled && o.codec == record.CodecNone && o.builder.Cap() <= maxLentFactor*size
	if lends && size <= min(p.topic.MaxMessageBytes, limits.MaxBatchBytes) {
		p.lent = append(p.lent, o.builder)
		return o.builder.Finish(nil)
	}
	var room []byte
	if o.codec == record.CodecNone {
		room = make([]byte, 0, size)
	}
	data, err := o.builder.BuildWithin(room, p.topic.MaxMessageBytes)
	if p.options.oversize && errors.Is(err, record.ErrTooLarge) {
		data, err = o.builder.BuildWithin(room, limits.MaxBatchBytes)
	}
	if err == nil {
		builders.Put(o.builder)
	}
	return data, err
}

// Split sorts the records of whole batches by key, and finishes. A batch whose records all go to one partition stays as
// it is. Drafts need batches that are decoded: records that Split decodes itself do not stay.
func (p *Partitioner) Split(ctx context.Context, budget *record.Budget, batches []Batch) ([]Part, error) {
	x := GetTransformer()
	defer PutTransformer(x)
	for i := range batches {
		if err := p.split(ctx, budget, x, &batches[i]); err != nil {
			return nil, err
		}
	}
	return p.Finish()
}

func (p *Partitioner) split(ctx context.Context, budget *record.Budget, x *Transformer, b *Batch) error {
	if err := x.take(ctx, budget, b); err != nil {
		return BatchError(p.topic.Name, 0, 0, err)
	}
	defer x.Release()
	records := x.decoded.Records
	number, together := p.together(records)
	if err := p.reserve(records, !together); err != nil {
		return err
	}
	if together {
		return p.addBatch(number, b)
	}
	p.SetCodec(x.decoded.Codec())
	for i := range records {
		if err := p.add(&records[i], AnyPartition, b.RequestIndex(i)); err != nil {
			return err
		}
	}
	return nil
}

// reserve accounts for the indexes of records that Split is about to add, and for their copies if it makes any.
func (p *Partitioner) reserve(records []record.Record, copied bool) error {
	const indexBytes, draftBytes, spareCapacity = 8, 96, 2
	if p.options.Reserve == nil {
		return nil
	}
	p.indexed += len(records)
	need := p.held() + p.indexed*indexBytes
	if p.options.Drafts {
		need += p.indexed * draftBytes
	}
	for i := 0; copied && i < len(records); i++ {
		need += record.SizeAlone(&records[i]) - record.HeaderSize
	}
	more := max(need*spareCapacity-p.reserved, 0)
	p.reserved += more
	return p.options.Reserve(more)
}

// held is the memory that the records take that were added.
func (p *Partitioner) held() int {
	n := p.ready
	for _, o := range p.parts {
		if len(o.index) > 0 {
			n += o.bytes()
		}
	}
	return n
}

// together is the partition that all records go to; false when there are several.
func (p *Partitioner) together(records []record.Record) (number int32, ok bool) {
	for i := range records {
		n := p.choose(records[i].Key)
		if i > 0 && n != number {
			return 0, false
		}
		number = n
	}
	return number, len(records) > 0
}

// addBatch puts a whole batch behind what its partition has got.
func (p *Partitioner) addBatch(number int32, b *Batch) error {
	o := p.part(number)
	if len(o.index) > 0 {
		if err := p.seal(o); err != nil {
			return err
		}
	}
	whole := *b
	if whole.Index == nil { // others of the partition have theirs
		whole.Index = make([]int, b.Count())
		for i := range whole.Index {
			whole.Index[i] = b.RequestIndex(i)
		}
	}
	o.sealed = append(o.sealed, whole)
	return nil
}

// Finish returns what the partitions get, by their numbers. The partitioner cannot be used afterwards.
func (p *Partitioner) Finish() ([]Part, error) {
	parts := slices.Grow(p.few.done[:0], len(p.parts))
	for _, o := range p.parts {
		if len(o.index) > 0 {
			if err := p.seal(o); err != nil {
				return nil, err
			}
		}
		parts = append(parts, Part{Number: o.number, Batches: o.sealed})
	}
	return parts, nil
}
