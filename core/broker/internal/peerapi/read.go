package peerapi

import (
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
)

// Fetch asks for the records of partitions. It is answered when MinBytes are there, or Wait is over.
type Fetch struct {
	Partitions []FetchPartition
	MinBytes   int
	Wait       time.Duration
}

// FetchPartition is a partition of a topic or a view.
type FetchPartition struct {
	Topic    string
	Number   int32
	Offset   int64
	MaxBytes int
	Stages   []byte // a pipeline for this request, as JSON; empty for none
}

func (m *Fetch) code(c *coder) {
	list(c, &m.Partitions, func(c *coder, p *FetchPartition) {
		c.text(&p.Topic)
		integer(c, &p.Number)
		c.int64(&p.Offset)
		integer(c, &p.MaxBytes)
		c.bytes(&p.Stages)
	})
	integer(c, &m.MinBytes)
	integer(c, &m.Wait)
}

// Names implements Request.
func (m *Fetch) Names(yield func(name string) bool) {
	for i := range m.Partitions {
		if !yield(m.Partitions[i].Topic) {
			return
		}
	}
}

// Fetched is the answer, by partition in the order of the request.
type Fetched struct{ Partitions []FetchedPartition }

// FetchedPartition is what was read of a partition.
type FetchedPartition struct {
	HighWatermark  int64
	LogStartOffset int64
	NextOffset     int64
	Bytes          int // of its batches
	Error          *errcode.Error
}

func (m *Fetched) code(c *coder) {
	list(c, &m.Partitions, func(c *coder, p *FetchedPartition) {
		c.int64(&p.HighWatermark)
		c.int64(&p.LogStartOffset)
		c.int64(&p.NextOffset)
		integer(c, &p.Bytes)
		c.problem(&p.Error)
	})
}

// Resolve asks for the offset of a place in a partition of a topic or a view.
type Resolve struct {
	Topic  string
	Number int32
	At     uint8 // which place; broker.OffsetAt
	TimeMs int64 // for the place of a time
}

func (m *Resolve) code(c *coder) {
	c.text(&m.Topic)
	integer(c, &m.Number)
	c.byte(&m.At)
	c.int64(&m.TimeMs)
}

// Names implements Request.
func (m *Resolve) Names(yield func(name string) bool) { yield(m.Topic) }

// Offset is the answer to what asks for one.
type Offset struct{ Offset int64 }

func (m *Offset) code(c *coder) { c.int64(&m.Offset) }

// Describe asks for the state of those partitions of a topic that the broker leads.
type Describe struct{ Partition }

// Described is their state.
type Described struct{ States []api.PartitionState }

func (m *Described) code(c *coder) {
	list(c, &m.States, func(c *coder, s *api.PartitionState) {
		integer(c, &s.Partition)
		c.text(&s.Leader)
		c.int64(&s.LogStartOffset)
		c.int64(&s.HighWatermark)
		c.int64(&s.SizeBytes)
		c.text(&s.State)
		c.text(&s.Error)
	})
}

// Measure asks how much there is in all partitions that the broker leads.
type Measure struct{}

func (m *Measure) code(*coder) {}

// Names implements Request.
func (m *Measure) Names(func(name string) bool) {}

// Measured is how much there is.
type Measured struct{ Partitions []MeasuredPartition }

// MeasuredPartition is how much there is in a partition.
type MeasuredPartition struct {
	TopicID        uint64
	Number         int32
	Records, Bytes int64
	Tier           api.PartitionTier // only in MeasuredTiers
}

func (m *Measured) code(c *coder) {
	list(c, &m.Partitions, func(c *coder, p *MeasuredPartition) {
		c.uint64(&p.TopicID)
		integer(c, &p.Number)
		c.int64(&p.Records)
		c.int64(&p.Bytes)
	})
}

// Derivation asks how far a derivation has come in the partitions of its source that the broker leads.
type Derivation struct {
	ID    uint64
	Begun bool // the answer is to wait until it is saved where each begins
}

func (m *Derivation) code(c *coder) {
	c.uint64(&m.ID)
	c.bool(&m.Begun)
}

// Names implements Request.
func (m *Derivation) Names(func(name string) bool) {}

// Derived is how far it has come, and what its stages did at the broker.
type Derived struct {
	Partitions []DerivedPartition
	Failures   []api.StageFailures
	Stats      []api.StageStats
}

// DerivedPartition is how far it has come in one partition, which may be in the middle of any version from First to Last.
type DerivedPartition struct {
	Partition       int32
	NextOffset, Lag int64
	Err             string
	First, Last     uint64
}

func (m *Derived) code(c *coder) {
	list(c, &m.Partitions, func(c *coder, p *DerivedPartition) {
		integer(c, &p.Partition)
		c.int64(&p.NextOffset)
		c.int64(&p.Lag)
		c.text(&p.Err)
		c.uint64(&p.First)
		c.uint64(&p.Last)
	})
	list(c, &m.Failures, codeFailures)
	list(c, &m.Stats, codeStats)
}

func codeFailures(c *coder, f *api.StageFailures) {
	at := f.LastAt.UnixMilli()
	integer(c, &f.Stage)
	c.text(&f.Module)
	c.int64(&f.Records)
	c.bool(&f.BreakerOpen)
	c.int64(&at)
	c.text(&f.LastError)
	if c.reading {
		f.LastAt = time.UnixMilli(at).UTC()
	}
}

func codeStats(c *coder, s *api.StageStats) {
	integer(c, &s.Stage)
	c.text(&s.Module)
	for _, count := range s.Counts() {
		if count != &s.Replaced { // see DerivedInstances
			c.int64(count)
		}
	}
}

// DerivedInstances is Derived with the replaced instances of each stage.
type DerivedInstances struct{ Derived }

func (m *DerivedInstances) code(c *coder) {
	m.Derived.code(c)
	for i := range m.Stats {
		c.int64(&m.Stats[i].Replaced)
	}
}

// DeleteRecords asks to delete the records before an offset. The answer is the log start offset.
type DeleteRecords struct {
	Partition
	Before int64
}

func (m *DeleteRecords) code(c *coder) {
	m.Partition.code(c)
	c.int64(&m.Before)
}
