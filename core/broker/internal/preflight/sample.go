package preflight

import (
	"cmp"
	"context"
	"sync"

	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/wasm/abi"
)

const (
	sampleRecords    = 100
	samplePartitions = 8   // that contribute records; they are read concurrently
	probedPartitions = 256 // that are searched for records
	// partitionBytes bounds the records of one partition, except for the first, which may have recordBytes.
	partitionBytes = 256 << 10
	recordBytes    = 2 << 20
	// A range of offsets can hold only markers and aborted or compacted records. It is then widened.
	widenings, widenBy = 3, 16
)

// origin identifies a record of the sample.
type origin struct {
	partition         int32
	offset, timestamp int64
}

// batch holds records of one partition: the sample's, or what stages have made of them.
type batch struct {
	partition int32
	codec     record.Codec
	records   []record.Record
	origins   []origin // of each record
	bytes     int
}

// add copies a record, unless the batch is full.
func (b *batch) add(r *record.Record, from origin) {
	size := record.SizeAlone(r)
	if size > recordBytes || len(b.records) > 0 && b.bytes+size > partitionBytes || len(b.records) == 2*sampleRecords {
		return
	}
	clone := admin.CloneRecord(*r)
	clone.OffsetDelta = int32(len(b.records))
	b.records, b.origins, b.bytes = append(b.records, clone), append(b.origins, from), b.bytes+size
}

// without returns a copy of b without some records.
func (b *batch) without(omit func(*record.Record) bool) batch {
	kept := batch{partition: b.partition, codec: b.codec}
	for i := range b.records {
		if !omit(&b.records[i]) {
			kept.add(&b.records[i], b.origins[i])
		}
	}
	return kept
}

func recordsOf(batches []batch) (all []record.Record) {
	for i := range batches {
		all = append(all, batches[i].records...)
	}
	return all
}

// readSample returns recent records of the source. They count against the broker's memory until release is called.
func (k *check) readSample(ctx context.Context, place abi.Place) (sample []batch, release func()) {
	t, err := k.Reader.UserTopic(k.topic)
	if err != nil || !k.Caller.SeesRecords(ctx, k.topic) {
		k.gaps.add("could not try the stages on records: topic %q does not exist, or the caller may not read it", k.topic)
		return nil, func() {}
	}
	sample = k.readPartitions(ctx, int(t.Meta.Partitions))
	bytes := 0
	for i := range sample {
		if place == abi.PlaceWrite && t.Config.ValueSubject != "" { // the pipeline no longer gets values without a schema
			sample[i] = sample[i].without(func(r *record.Record) bool { return r.Value != nil && schemaID(r.Value) == 0 })
		}
		bytes += sample[i].bytes
	}
	const copies = 3 // the sample, and a stage's input and output
	if release, err = k.Memory.Hold(copies * bytes); err != nil {
		k.gaps.add("could not try the stages on records: the broker is short of memory; retry later")
		return nil, func() {}
	}
	return sample, release
}

// schemaID returns the id with which data begins, or 0 if it is not in the registry's wire format.
func schemaID(data []byte) int {
	id, _ := schema.ID(data) // 0 after an error
	return max(id, 0)
}

func (k *check) readPartitions(ctx context.Context, partitions int) (sample []batch) {
	ctx, cancel := context.WithTimeout(ctx, k.Limits.Sample)
	defer cancel()
	probed, count := min(partitions, probedPartitions), sampleRecords/min(partitions, samplePartitions)
	var unread []int32
	var cause error
	for first := 0; first < probed && len(sample) < samplePartitions && cause == nil; first += samplePartitions {
		read := make([]batch, min(samplePartitions, probed-first))
		errs := make([]error, len(read))
		var wg sync.WaitGroup
		for i := range read {
			read[i].partition = int32((first + i) * partitions / probed)
			wg.Go(func() { errs[i] = k.readRecent(ctx, &read[i], count) })
		}
		wg.Wait()
		for i, b := range read {
			if errs[i] != nil {
				unread, cause = append(unread, b.partition), cmp.Or(cause, errs[i])
			} else if len(b.records) > 0 && len(sample) < samplePartitions {
				sample = append(sample, b)
			}
		}
	}
	if cause != nil {
		k.gaps.add("could not try the stages on partitions %v of topic %q: %s", unread, k.topic, errcode.From(cause).Detail)
	}
	return sample
}

// readRecent fills b with up to count records from the end of its partition.
func (k *check) readRecent(ctx context.Context, b *batch, count int) error {
	end, err := k.Reader.ResolveOffset(ctx, k.topic, b.partition, fetch.OffsetSpec{At: fetch.OffsetLatest})
	if err != nil || end == 0 {
		return err
	}
	start, err := k.Reader.ResolveOffset(ctx, k.topic, b.partition, fetch.OffsetSpec{At: fetch.OffsetEarliest})
	for n, span := 0, int64(count); err == nil && len(b.records) == 0 && end > start && n <= widenings; n++ {
		from := max(start, end-span)
		err = k.readFrom(ctx, b, from, count)
		end, span = from, span*widenBy
	}
	return err
}

func (k *check) readFrom(ctx context.Context, b *batch, from int64, count int) error {
	resp, err := k.Reader.FetchUncounted(ctx, fetch.FetchRequest{Partitions: []fetch.FetchPartition{
		{Topic: k.topic, Partition: b.partition, Offset: from, MaxBytes: partitionBytes},
	}})
	if err != nil {
		return err
	}
	defer resp.Release()
	if err := resp.Partitions[0].Err; err != nil {
		return err
	}
	var unpacker record.Unpacker
	oversized := false
	for stored, err := range record.All(resp.Partitions[0].Batches) {
		if err = cmp.Or(err, ctx.Err()); err == nil {
			err = unpacker.Decode(ctx, k.Memory.Unpack, stored)
		}
		if err != nil {
			return err
		}
		b.codec = stored.Codec()
		for i := 0; i < len(unpacker.Records) && len(b.records) < count; i++ {
			r := &unpacker.Records[i]
			if offset := stored.BaseOffset() + int64(r.OffsetDelta); offset >= from {
				b.add(r, origin{b.partition, offset, r.Timestamp})
				oversized = len(b.records) == 0
			}
		}
		if unpacker.Release(); len(b.records) == count {
			break
		}
	}
	if oversized {
		return errcode.New(errcode.MessageTooLarge, "its recent records are larger than %d bytes", recordBytes)
	}
	return nil
}
