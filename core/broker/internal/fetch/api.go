package fetch

import (
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/log"
)

// FetchPartition asks for records of one partition of a topic or a view.
type FetchPartition struct {
	Topic     string
	Partition int32
	Offset    int64
	MaxBytes  int         // at least one batch is returned even if it is larger
	Stages    []api.Stage // an ad-hoc read pipeline; empty for none
}

// FetchRequest asks for records of any number of partitions.
type FetchRequest struct {
	Partitions []FetchPartition
	MinBytes   int           // answer as soon as this many bytes of records are there
	Wait       time.Duration // and at the latest after this long

	followers bool // replicas here may answer that do not lead
	identify  bool // report the topic id and leader epoch of each partition
	spans     bool // see WithSpans

	search *Search // nil for all records
}

// FetchedPartition is one partition's part of an answer. Batches belong to the response until
// FetchResponse.Release.
type FetchedPartition struct {
	Topic          string
	Partition      int32
	Batches        []byte // whole record batches, back to back; the first may begin before the offset asked for
	HighWatermark  int64  // exclusive
	LogStartOffset int64
	NextOffset     int64  // scanned to: ask for this one next
	Leader         string // as in ProducedPartition
	Err            *errcode.Error
	Provisional    bool // no leader was available, so the log may extend beyond HighWatermark

	// Set if the request has identify; 0 if unknown.
	topicID     uint64
	leaderEpoch int32

	spans *log.Spans // in place of Batches; only if the request has spans

	search *api.SearchProgress // only if the request has a search
}

// FetchResponse answers a FetchRequest in the request's order.
type FetchResponse struct {
	Partitions []FetchedPartition
	Held       int64 // bytes of admission.Controller.Answers that are held until Release
	release    func()
}

// NewFetchResponse makes an answer whose release is called once, when the buffers that Batches point
// to are not needed any more; it may be nil. It is for brokers other than this package's.
func NewFetchResponse(partitions []FetchedPartition, release func()) *FetchResponse {
	return &FetchResponse{Partitions: partitions, release: release}
}

// Release gives the buffers back; Batches must not be used afterwards. Safe to call more than once.
func (r *FetchResponse) Release() {
	if r.release != nil {
		r.release()
		r.release = nil
	}
}

// OffsetSpec names a place in a partition: exactly one of the constants, or a time.
type OffsetSpec struct {
	At   OffsetAt
	Time time.Time // with OffsetAtTime: the first record at or after it
}

// OffsetAt says how an OffsetSpec is meant.
type OffsetAt uint8

// The places that can be named without knowing an offset.
const (
	OffsetEarliest OffsetAt = iota // log start offset
	OffsetLatest                   // high watermark
	OffsetAtTime

	// OffsetConfirmedEnd is the high watermark of a leader that a majority has just confirmed: no other broker has more.
	OffsetConfirmedEnd
	// OffsetConfirmedLogEnd is OffsetConfirmedEnd including open transactions.
	OffsetConfirmedLogEnd
	// OffsetCleanEnd is partition.CleanEnd at the leader.
	OffsetCleanEnd
)
