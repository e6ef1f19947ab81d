package record

import (
	"context"
	"errors"
)

// Unpacker decodes stored batches within a Budget, one at a time. The zero value works. Not for concurrent use.
type Unpacker struct {
	// Decoded is the batch decoded last. Its records alias the batch or the Unpacker's memory, and are
	// valid until Release.
	Decoded

	budget *Budget
	share  int64
	used   *Decoder // by the batch at hand
	plain  Decoder
	small  *Decoder
}

// Decode reads a batch's records; after a success they are to be given back with Release. The caller must
// hold no other share of the budget, as Decode waits for one. Errors: those of Decoder and of Memory.
func (u *Unpacker) Decode(ctx context.Context, b *Budget, batch Batch) (err error) {
	// The number of headers is known only afterwards: retry with a larger share until they fit.
	most := StoredLimits().MaxBatchHeaders
	for headers := uncountedHeaders; ; headers = min(4*headers, most) {
		if err = u.decodeWithin(ctx, b, batch, headers); headers == most || !errors.Is(err, errBatchHeaders) {
			return err
		}
		u.Decoded, u.plain, u.small = Decoded{}, Decoder{}, nil // hold no memory while waiting
	}
}

// The numbers of decoded records and headers that a batch may have without a share of the budget.
const (
	uncountedRecords = 1 << 10
	uncountedHeaders = 1 << 14
)

// recordsMemory is the budget that the decoded records of a batch need in addition to their bytes.
func recordsMemory(b Batch) int64 {
	if len(b) < HeaderSize || b.Count() <= uncountedRecords {
		return 0
	}
	return int64(b.Count()) * perRecord
}

func (u *Unpacker) decodeWithin(ctx context.Context, b *Budget, batch Batch, headers int) (err error) {
	u.budget, u.share, u.used, u.plain.limits = b, 0, &u.plain, StoredLimits()
	switch extra := recordsMemory(batch) + int64(headers-uncountedHeaders)*perHeader; {
	case compressed(batch):
		u.share, err = b.unpack(ctx, StoredLimits(), extra, b.bytes.Acquire, func(limits Limits) error {
			u.choose(limits)
			return u.decode(batch, headers)
		})
	case extra > 0:
		u.share, err = b.within(ctx, Limits{}, extra, b.bytes.Acquire, func(Limits) error { return u.decode(batch, headers) })
	default:
		b.decodes.Add(1)
		err = u.decode(batch, headers)
	}
	return err
}

func (u *Unpacker) decode(batch Batch, headers int) error {
	u.used.limits.MaxBatchHeaders = headers
	records, err := u.used.Decode(batch, u.Records[:0])
	u.Decoded = u.used.decoded(batch, records)
	return err
}

// choose takes the decoder for batches that unpack to little, or a new one for a large batch, which is not
// kept: such batches are rare.
func (u *Unpacker) choose(limits Limits) {
	switch {
	case limits.MaxDecompressedBytes > budgetSmall:
		u.used = NewDecoder(limits)
	case u.small == nil:
		u.small = NewDecoder(limits)
		fallthrough
	default:
		u.used = u.small
	}
}

// Release gives back what the last successful Decode took of the budget.
func (u *Unpacker) Release() {
	if u.used != &u.plain && u.used != u.small {
		clear(u.Records) // they refer to the memory of a large batch
	}
	if u.used != nil && cap(u.used.headers) > uncountedHeaders {
		u.Records, u.used.headers = nil, nil
	}
	if int64(cap(u.Records))*perRecord > 1<<20 { // too large to keep outside the budget
		u.Records = nil
	}
	u.budget.bytes.Release(u.share)
	u.used, u.share, u.section, u.ends = nil, 0, nil, nil
}
