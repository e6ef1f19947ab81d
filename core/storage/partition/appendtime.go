package partition

import (
	"bytes"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// Stamp returns the batches as the partition stores them. With AppendTime that is a copy, because a request that is
// refused may be forwarded to the next leader.
func (c *Config) Stamp(batches []byte) []byte {
	if !c.AppendTime {
		return batches
	}
	batches = bytes.Clone(batches)
	now := time.Now().UnixMilli()
	for b, err := range record.All(batches) {
		if err == nil && !b.IsControl() {
			b.SetAppendTime(now)
		}
	}
	return batches
}

// maxOvertaking is the longest time from a broker's timestamp to the append. An older batch is a client's copy.
const maxOvertaking = time.Minute

// stampOrder puts the timestamps that brokers set in the order of the log. Concurrent requests overtake each other between the
// clock and the append, and a window would find the slower one late.
type stampOrder struct{ latest int64 }

func (o *stampOrder) order(batches []byte) {
	for b, err := range record.All(batches) {
		if err != nil {
			return
		}
		switch at, stamped := b.BrokerTimestamp(); {
		case !stamped:
		case at >= o.latest:
			o.latest = min(at, time.Now().Add(time.Second).UnixMilli()) // a client can claim the mark for any time
		case o.latest-at <= maxOvertaking.Milliseconds():
			b.RaiseBrokerTimestamp(o.latest)
		}
	}
}

// AppendTime returns the time that the leader gave to the batch at an offset, or -1 if it gave none.
func AppendTime(p *Partition, offset int64) int64 {
	if !p.config.Load().AppendTime {
		return -1
	}
	return p.reader.appendTime(offset)
}

func (r *reader) appendTime(offset int64) int64 {
	f, err := r.fetchUncommitted(nil, offset, 1)
	if b := record.Batch(f.Batches); err == nil && len(b) > 0 && b.IsLogAppendTime() {
		return b.MaxTimestamp()
	}
	return -1
}
