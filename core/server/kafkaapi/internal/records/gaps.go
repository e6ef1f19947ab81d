package records

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// A fetch response has no field for the offset to continue at, and no batch moves every client past a gap:
//
//   - A commit marker moves all clients, but kafka-go and kafka-python 2.0 deliver it as a record.
//   - An empty batch stalls KafkaJS and makes kafka-python 2.0 throw. If it is the only batch of a response, kafka-go
//     returns to offset 1.
//   - A marker before the fetch offset that spans the gap reaches the deserializers of kafka-python 2.0, and the
//     callers of kafka-go's Batch.Read.
//
// So those two clients get no marker. Their last batch is extended over the gap. If there is no batch, the connection
// remembers where the gap ends. A client that is mistaken for one of them still receives every record.

// gapStyle is how a client is moved past a gap at the end of a response.
type gapStyle uint8

const (
	withMarker gapStyle = iota
	withoutMarker
	// forKafkaGo is withoutMarker for a client that closes its connection after an early response without records,
	// unless the high watermark is its fetch offset.
	forKafkaGo
)

// gapStyleOf recognizes the clients by their requests, because applications choose the client id.
func gapStyleOf(s *wire.Session, q *kmsg.FetchRequest) gapStyle {
	switch {
	case q.Version == 4 && uncommitted(q.IsolationLevel) && !s.Negotiated():
		// kafka-python 2.0 sends ApiVersions only on its bootstrap connection. aiokafka sends it on all of them.
		return withoutMarker
	case q.Version == 10 && q.SessionEpoch == -1 && len(q.Topics) == 1 && len(q.Topics[0].Partitions) == 1:
		// The Conn and Reader of kafka-go read one partition, and have one limit for it and for the response.
		if p := q.Topics[0].Partitions[0]; p.PartitionMaxBytes == q.MaxBytes && p.LogStartOffset == 0 {
			return forKafkaGo
		}
	}
	return withMarker
}

// gapEnds has the end of the gap at each position of the connection's last fetch, if the client could not be told.
// Requests use it one at a time.
type gapEnds map[position]int64

type position struct {
	partitionKey
	offset    int64
	isolation int8
}

// closeGap completes the response for partition i, which has been filled from s.
func (f *fetching) closeGap(i int, s broker.Slice) {
	out, asked := f.outs[i], f.asked[i]
	switch {
	case f.style == withMarker:
		if s.Gap {
			if last := lastBatch(s.Batches); last != nil && last.NextOffset() >= s.Next {
				setLastOffset(last, s.Next-2) // franz-go refuses a marker that overlaps a batch
			}
			out.RecordBatches = append(out.RecordBatches, gapMarker(s.Next-1, s.GapEpoch)...)
		}
	case len(s.Batches) > 0:
		if s.Gap {
			setLastOffset(lastBatch(s.Batches), s.Next-1)
		}
	case s.Next > asked.offset:
		if f.gaps == nil {
			f.gaps = gapEnds{}
		}
		if f.gaps[asked] = s.Next; f.style == forKafkaGo {
			out.HighWatermark, out.LastStableOffset = asked.offset, asked.offset
		}
	}
}

// gapMarker is a commit marker without a producer.
func gapMarker(offset int64, leaderEpoch int32) record.Batch {
	b := record.Transaction{ProducerID: -1, Epoch: -2}.Marker(true, time.Now().UnixMilli()) // raises the epoch to -1
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(leaderEpoch)
	return b
}

// lastBatch returns the last of some valid batches, or nil.
func lastBatch(batches []byte) (last record.Batch) {
	for b, err := range record.All(batches) {
		if err == nil {
			last = b
		}
	}
	return last
}

// setLastOffset makes a batch end at an offset that is not before its last record.
func setLastOffset(last record.Batch, lastOffset int64) {
	const checksumAt, attributesAt, lastOffsetDeltaAt = 17, 21, 23 // see docs/formats/record-batch.md
	binary.BigEndian.PutUint32(last[lastOffsetDeltaAt:], uint32(min(lastOffset-last.BaseOffset(), math.MaxInt32)))
	binary.BigEndian.PutUint32(last[checksumAt:], crc32.Checksum(last[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
}
