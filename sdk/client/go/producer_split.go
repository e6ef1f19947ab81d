package client

import (
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// oneRecordsFault reports whether a broker has refused a whole batch for what single records are. The others of the batch are
// delivered without them.
func oneRecordsFault(err error) bool {
	return IsCode(err, errcode.InvalidTimestamp) || IsCode(err, errcode.MessageTooLarge) || IsCode(err, errcode.DecompressionTooLarge) ||
		IsCode(err, errcode.RecordListTooLarge) || tooLargeForProxy(err)
}

// halves divides a batch that was encoded into two. The batch itself is given back then.
func (b *openBatch) halves() ([]*openBatch, error) {
	records, err := record.NewDecoder(limits).Decode(b.body, nil)
	if err != nil {
		return nil, err
	}
	middle := len(records) / 2
	first, second := b.part(records[:middle], 0), b.part(records[middle:], middle)
	first.weight = b.weight / 2
	second.weight = b.weight - first.weight
	encoders.Put(b.encoder)
	return []*openBatch{first, second}, nil
}

// part is a batch of some of b's records, which begin at place from.
func (b *openBatch) part(records []record.Record, from int) *openBatch {
	out := newBatch(b.codec, b.first)
	for _, r := range records {
		out.builder.Append(r)
	}
	end := min(from+len(records), len(b.done))
	out.count, out.done = len(records), b.done[min(from, end):end]
	return out
}
