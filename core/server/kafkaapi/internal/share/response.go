package share

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/record"
)

// response builds a ShareFetch response, in which each topic and partition appears once.
type response struct {
	*kmsg.ShareFetchResponse
	topics     map[[16]byte]int
	partitions map[partition]int // within its topic
}

func newResponse() *response {
	return &response{kmsg.NewPtrShareFetchResponse(), map[[16]byte]int{}, map[partition]int{}}
}

// partition returns the entry of a partition, which is valid until the next call.
func (r *response) partition(p partition) *kmsg.ShareFetchResponseTopicPartition {
	if _, known := r.topics[p.topic]; !known {
		r.topics[p.topic] = len(r.Topics)
		r.Topics = append(r.Topics, kmsg.ShareFetchResponseTopic{TopicID: p.topic})
	}
	t := &r.Topics[r.topics[p.topic]]
	if _, known := r.partitions[p]; !known {
		r.partitions[p] = len(t.Partitions)
		t.Partitions = append(t.Partitions, kmsg.ShareFetchResponseTopicPartition{
			Partition: p.number, Records: []byte{},
			CurrentLeader: kmsg.ShareFetchResponseTopicPartitionCurrentLeader{LeaderID: -1, LeaderEpoch: -1},
		})
	}
	return &t.Partitions[r.partitions[p]]
}

var builders = sync.Pool{New: func() any { return new(record.Builder) }}

// addRecords encodes the leased records of a topic as new batches at their offsets. It can reorder them.
func (r *response) addRecords(topic [16]byte, all []queues.Delivery) error {
	if !ascend(all) {
		slices.SortFunc(all, func(a, b queues.Delivery) int {
			return cmp.Or(cmp.Compare(a.Receipt.Partition, b.Receipt.Partition), cmp.Compare(a.Receipt.Offset, b.Receipt.Offset))
		})
	}
	builder := builders.Get().(*record.Builder)
	defer builders.Put(builder)
	for len(all) > 0 {
		first := all[0].Receipt
		out := r.partition(partition{topic, first.Partition})
		builder.Reset(record.BuilderOptions{KeepDeltas: true})
		for ; len(all) > 0 && all[0].Receipt.Partition == first.Partition && all[0].Receipt.Offset-first.Offset < math.MaxInt32; all = all[1:] {
			d := &all[0]
			d.Record.OffsetDelta = int32(d.Receipt.Offset - first.Offset)
			builder.Append(d.Record)
			acquire(out, d.Receipt.Offset, int16(min(d.Count, math.MaxInt16)))
		}
		before := len(out.Records)
		var err error
		if out.Records, err = builder.Build(out.Records); err != nil {
			return err
		}
		record.Batch(out.Records[before:]).SetBaseOffset(first.Offset)
	}
	return nil
}

// ascend reports whether the records of each partition are in order. They are, unless some are redelivered.
func ascend(all []queues.Delivery) bool {
	last := map[int32]int64{}
	for i := 1; i < len(all); i++ {
		before, at := all[i-1].Receipt.Place, all[i].Receipt.Place
		if before.Partition != at.Partition {
			last[before.Partition] = before.Offset
			before.Offset = last[at.Partition]
		}
		if before.Offset > at.Offset {
			return false
		}
	}
	return true
}

// acquire adds an offset to the acquired ranges. They have no gaps, so that a client acknowledges only records.
func acquire(out *kmsg.ShareFetchResponseTopicPartition, offset int64, count int16) {
	if n := len(out.AcquiredRecords); n > 0 {
		if last := &out.AcquiredRecords[n-1]; last.LastOffset+1 == offset && last.DeliveryCount == count {
			last.LastOffset = offset
			return
		}
	}
	out.AcquiredRecords = append(out.AcquiredRecords,
		kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{FirstOffset: offset, LastOffset: offset, DeliveryCount: count})
}
