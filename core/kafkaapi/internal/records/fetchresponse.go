package records

import (
	"net"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxCopied is the size up to which a copy of a partition's batches costs less than a segment.
const maxCopied = 4 << 10

// fetchResponse is sent from the buffers that the batches were read into, so they are in memory once. It has no tagged
// fields and no aborted transactions.
type fetchResponse struct{ *kmsg.FetchResponse }

// Segments implements wire.Segmented.
func (r fetchResponse) Segments(out []byte) (segments net.Buffers) {
	out = kbin.AppendInt32(out, r.ThrottleMillis)
	if r.Version >= 7 {
		out = kbin.AppendInt32(kbin.AppendInt16(out, r.ErrorCode), r.SessionID)
	}
	out = r.appendLength(out, len(r.Topics))
	for _, t := range r.Topics {
		switch {
		case r.Version >= minFetchTopicIDs:
			out = kbin.AppendUuid(out, t.TopicID)
		case r.IsFlexible():
			out = kbin.AppendCompactString(out, t.Topic)
		default:
			out = kbin.AppendString(out, t.Topic)
		}
		out = r.appendLength(out, len(t.Partitions))
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if out = r.appendPartition(out, p); len(p.RecordBatches) <= maxCopied {
				out = append(out, p.RecordBatches...)
			} else {
				segments, out = append(segments, out, p.RecordBatches), out[len(out):]
			}
			out = r.appendTags(out)
		}
		out = r.appendTags(out)
	}
	return append(segments, r.appendTags(out))
}

// appendPartition appends all that precedes the batches.
func (r fetchResponse) appendPartition(out []byte, p *kmsg.FetchResponseTopicPartition) []byte {
	out = kbin.AppendInt16(kbin.AppendInt32(out, p.Partition), p.ErrorCode)
	out = kbin.AppendInt64(kbin.AppendInt64(out, p.HighWatermark), p.LastStableOffset)
	if r.Version >= 5 {
		out = kbin.AppendInt64(out, p.LogStartOffset)
	}
	if p.AbortedTransactions == nil {
		out = r.appendLength(out, -1)
	} else {
		out = r.appendLength(out, 0)
	}
	if r.Version >= 11 {
		out = kbin.AppendInt32(out, p.PreferredReadReplica)
	}
	return r.appendLength(out, len(p.RecordBatches))
}

// appendLength appends the length of an array or of bytes; -1 is null.
func (r fetchResponse) appendLength(out []byte, n int) []byte {
	if r.IsFlexible() {
		return kbin.AppendUvarint(out, uint32(n+1))
	}
	return kbin.AppendInt32(out, int32(n))
}

func (r fetchResponse) appendTags(out []byte) []byte {
	if r.IsFlexible() {
		return append(out, 0)
	}
	return out
}
