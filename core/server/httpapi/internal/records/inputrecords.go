package records

import (
	"slices"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordjson"
)

// Input holds the records of a JSON body. Their bytes alias it.
type Input struct {
	Reader  recordjson.Reader
	Records []broker.InputRecord
	add     func(record.Record, int32)     // the reader's Record, made once and kept with the slices
	reserve func(records, bytes int) error // likewise its Reserve
	memory  *admission.Reservation
}

var inputRecordsPool = sync.Pool{New: func() any {
	in := &Input{}
	in.add = func(r record.Record, partition int32) {
		if n := len(in.Records); n == cap(in.Records) {
			in.Records = slices.Grow(in.Records, n) // append alone would leave four times the size as garbage
		}
		in.Records = append(in.Records, broker.InputRecord{Record: r, Partition: partition})
	}
	in.reserve = func(records, bytes int) error { return in.memory.Add(records*admission.RecordBytes + bytes) }
	return in
}}

// RecordCopies is how often the bytes of a body are copied on their way into batches: by the builder, and when the
// batch is sealed.
const RecordCopies = 2

// keptRecords is the longest slice of records that is kept for the next request.
const keptRecords = 1 << 13

// NewInput prepares to read up to maxRecords records, and adds their size to memory. A record without a partition or a
// timestamp gets partition or now.
func NewInput(memory *admission.Reservation, maxRecords int, partition int32, now time.Time) *Input {
	in := inputRecordsPool.Get().(*Input)
	in.Reader.Record, in.Reader.Reserve, in.memory = in.add, in.reserve, memory
	in.Reader.MaxRecords, in.Reader.Partition = maxRecords, partition
	in.Reader.Now = now.UnixMilli()
	return in
}

// Recycle forgets the body and gives the slices back.
func (in *Input) Recycle() {
	in.Reader.Release()
	if cap(in.Records) > keptRecords {
		in.Records = nil
	}
	clear(in.Records)
	in.Records = in.Records[:0]
	inputRecordsPool.Put(in)
}
