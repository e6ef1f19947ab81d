package produce

import (
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// InputRecord is a record that arrives on its own rather than inside a record batch.
type InputRecord struct {
	record.Record
	Partition int32 // AnyPartition: by key, or in turn when the key is null
}

// ProduceResult is what became of every record of a produce request. Index counts the request's
// records from 0 in the order in which they were sent.
type ProduceResult struct {
	Topic      string
	Partitions []ProducedPartition
	Dropped    []int
	Rejected   []RejectedRecord
	Routed     []RoutedRecord
}

// ProducedPartition is the outcome in one partition. Offsets of kept records are BaseOffset plus
// their place among the records that were sent to this partition, dropped ones included; with Consecutive, among those
// that were written. Records that a pipeline adds displace later ones; Sent is empty then.
type ProducedPartition struct {
	Partition  int32
	BaseOffset int64 // -1: nothing was written here
	Count      int   // records written
	Duplicate  bool
	Error      *errcode.Error
	Sent       SentRecords
	Leader     string // where the HTTP API of the broker is reached that leads the partition; "" when it is this one
	// Consecutive is set for records that came one by one through a pipeline: none that was left out has an offset.
	Consecutive bool

	added bool // see transform.Rewritten.Added
}

// from returns p with the records that were sent. It omits them if the pipeline added records, because their positions
// then say nothing about their offsets.
func (p ProducedPartition) from(sent SentRecords) ProducedPartition {
	if !p.added {
		p.Sent = sent
	}
	return p
}

// SentRecords are the request's records that were sent to a partition, in the order of their offsets: number Index[i],
// or First+i when Index is nil.
type SentRecords struct {
	First, Count int
	Index        []int
}

// Number is the place in the request of the i-th record.
func (s SentRecords) Number(i int) int {
	if s.Index != nil {
		return s.Index[i]
	}
	return s.First + i
}

// RejectedRecord is a record that a transform refused.
type RejectedRecord struct {
	Index   int
	Code    int // the module's own number; 0 when the broker refused it
	Message string
	Module  string // name@version of the stage
}

// RoutedRecord is a record that was written to another topic.
type RoutedRecord struct {
	Index     int
	Topic     string
	Partition int32
	Offset    int64
}
