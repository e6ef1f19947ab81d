package records

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// isCopied reports whether a copy of a partition's batches costs less than a segment.
func isCopied(batches []byte) bool { return len(batches) <= 4<<10 }

// fetchResponse is sent from the buffers that the batches were read into, or from their files. It has no aborted
// transactions, and no tagged fields but the unknown ones of partitions.
type fetchResponse struct {
	*kmsg.FetchResponse
	files map[*kmsg.FetchResponseTopicPartition]wire.Segment // in place of RecordBatches
}

// Segments implements wire.Segmented.
func (r fetchResponse) Segments(out []byte) (segments []wire.Segment) {
	out = kbin.AppendInt32(slices.Grow(out, r.copiedBytes()), r.ThrottleMillis)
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
			batches, inFile := r.files[p]
			if !inFile {
				batches.Bytes = p.RecordBatches
			}
			out = r.appendLength(r.appendPartition(out, p), len(batches.Bytes)+batches.FileSize)
			if !inFile && isCopied(batches.Bytes) {
				out = append(out, batches.Bytes...)
			} else {
				segments, out = append(segments, wire.Segment{Bytes: out}, batches), out[len(out):]
			}
			if r.IsFlexible() {
				out = p.UnknownTags.AppendEach(kbin.AppendUvarint(out, uint32(p.UnknownTags.Len())))
			}
		}
		out = r.appendTags(out)
	}
	return append(segments, wire.Segment{Bytes: r.appendTags(out)})
}

// copiedBytes is about the size of what Segments appends.
func (r fetchResponse) copiedBytes() (size int) {
	const topicBytes, partitionBytes = 32, 48
	for _, t := range r.Topics {
		size += topicBytes + len(t.Topic) + partitionBytes*len(t.Partitions)
		for i := range t.Partitions {
			if batches := t.Partitions[i].RecordBatches; isCopied(batches) {
				size += len(batches)
			}
		}
	}
	return size
}

// appendPartition appends all that precedes the length of the batches.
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
	return out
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
