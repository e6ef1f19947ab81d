package peerapi

import (
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Partition is one of a topic, as the broker that asks knows it.
type Partition struct {
	TopicID uint64
	Topic   string
	Number  int32
}

func (p *Partition) code(c *coder) {
	c.uint64(&p.TopicID)
	c.text(&p.Topic)
	integer(c, &p.Number)
}

// Names implements Request.
func (p *Partition) Names(yield func(name string) bool) { yield(p.Topic) }

// Produce asks to write a client's record batches, which follow the message: they are checked, and go through the
// topic's pipeline.
type Produce struct {
	Partition
	// Single says that the records came one by one: what a pipeline leaves of them has offsets without gaps.
	Single bool
	// Keyed says that the batches are those of a request with a key, which names their producers.
	Keyed bool
}

func (m *Produce) code(c *coder) {
	m.Partition.code(c)
	c.bool(&m.Single)
	c.bool(&m.Keyed)
}

// ProduceIn is Produce in a transaction.
type ProduceIn struct {
	Produce
	Transaction record.Transaction
}

func (m *ProduceIn) code(c *coder) {
	m.Produce.code(c)
	c.int64(&m.Transaction.ProducerID)
	integer(c, &m.Transaction.Epoch)
}

// Produced is what became of the records. They are numbered from 0 in the order in which they were sent.
type Produced struct {
	Written  []Written
	Dropped  []int
	Rejected []Rejected
	Routed   []Routed
}

// Written is what became of batches that were appended at once: of Sent records beginning with number First.
type Written struct {
	BaseOffset  int64 // -1: nothing was written
	Count       int   // records written
	First, Sent int
	Duplicate   bool
	Consecutive bool // the written records have offsets without gaps
	Error       *errcode.Error
}

// Rejected is a record that a transform refused.
type Rejected struct {
	Index   int
	Code    int
	Message string
	Module  string
}

// Routed is a record that was written to another topic.
type Routed struct {
	Index     int
	Topic     string
	Partition int32
	Offset    int64
}

func (m *Produced) code(c *coder) {
	list(c, &m.Written, func(c *coder, w *Written) {
		c.int64(&w.BaseOffset)
		integer(c, &w.Count)
		integer(c, &w.First)
		integer(c, &w.Sent)
		c.bool(&w.Duplicate)
		c.bool(&w.Consecutive)
		c.problem(&w.Error)
	})
	list(c, &m.Dropped, integer[int])
	list(c, &m.Rejected, func(c *coder, r *Rejected) {
		integer(c, &r.Index)
		integer(c, &r.Code)
		c.text(&r.Message)
		c.text(&r.Module)
	})
	list(c, &m.Routed, func(c *coder, r *Routed) {
		integer(c, &r.Index)
		c.text(&r.Topic)
		integer(c, &r.Partition)
		c.int64(&r.Offset)
	})
}

// Within reports whether everything is about one of n records.
func (m *Produced) Within(n int) bool {
	in := func(index int) bool { return 0 <= index && index < n }
	return !slices.ContainsFunc(m.Written, func(w Written) bool { return w.First < 0 || w.Sent < 0 || w.First > n || w.Sent > n-w.First }) &&
		!slices.ContainsFunc(m.Dropped, func(index int) bool { return !in(index) }) &&
		!slices.ContainsFunc(m.Rejected, func(r Rejected) bool { return !in(r.Index) }) &&
		!slices.ContainsFunc(m.Routed, func(r Routed) bool { return !in(r.Index) })
}

// Append asks to write record batches as they are, which follow the message, together with positions.
type Append struct {
	Partition
	Positions []partition.Position
	Fence     partition.Fence
}

func (m *Append) code(c *coder) {
	m.Partition.code(c)
	list(c, &m.Positions, position)
	fence(c, &m.Fence)
}

// AppendThrough is Append for batches that have passed the topic's write pipeline.
type AppendThrough struct {
	Append
	Pipeline uint64 // its version
}

func (m *AppendThrough) code(c *coder) {
	m.Append.code(c)
	c.uint64(&m.Pipeline)
}

func fence(c *coder, f *partition.Fence) {
	c.text(&f.Origin)
	c.uint64(&f.Epoch)
}

func position(c *coder, p *partition.Position) {
	c.text(&p.Origin)
	integer(c, &p.Kind)
	integer(c, &p.Epoch)
	c.int64(&p.Next)
	c.text(&p.Plan)
}

// Appended says where the batches went.
type Appended partition.Appended

func (m *Appended) code(c *coder) {
	c.int64(&m.BaseOffset)
	c.bool(&m.Duplicate)
}

// Position asks how far the records of an origin are written.
type Position struct {
	Partition
	Origin string
}

func (m *Position) code(c *coder) {
	m.Partition.code(c)
	c.text(&m.Origin)
}

// Claim asks the same on behalf of a new leader of the partition that the records come from: what earlier ones send is not
// written any more.
type Claim struct {
	Position
	Fence partition.Fence
}

func (m *Claim) code(c *coder) {
	m.Position.code(c)
	fence(c, &m.Fence)
}

// PositionIs is the position, if there is one.
type PositionIs struct {
	Position partition.Position
	Known    bool
}

func (m *PositionIs) code(c *coder) {
	position(c, &m.Position)
	c.bool(&m.Known)
}

// Sync asks to make everything durable that was written before.
type Sync struct{ Partition }

// CheckKey asks whether the key of a request came before with other records, to the partitions of the topic that the
// broker leads. That is answered with IDEMPOTENCY_KEY_REUSED.
type CheckKey struct {
	Partition
	Key    string
	Epochs [][]int16 // of the request's batches, by partition: they stand for the records
}

func (m *CheckKey) code(c *coder) {
	m.Partition.code(c)
	c.text(&m.Key)
	list(c, &m.Epochs, func(c *coder, epochs *[]int16) { list(c, epochs, integer[int16]) })
}

// Plan asks for the plan by which the batches of an idempotent producer are routed.
type Plan struct {
	Partition
	ProducerID int64
}

func (m *Plan) code(c *coder) {
	m.Partition.code(c)
	c.int64(&m.ProducerID)
}

// PlanIs is the plan; empty for none.
type PlanIs struct{ Plan string }

func (m *PlanIs) code(c *coder) { c.text(&m.Plan) }

// Done answers what has no other answer.
type Done struct{}

func (m *Done) code(*coder) {}
