package peerapi

import "github.com/wasmill/wasmill/core/stream/streamtime"

// Report asks for the event time that a derivation has reached in the source partitions that the broker leads.
type Report struct{ ID uint64 }

func (m *Report) code(c *coder) { c.uint64(&m.ID) }

// Names implements Request.
func (m *Report) Names(func(name string) bool) {}

// Reported answers Report.
type Reported struct{ Partitions []streamtime.Report }

func (m *Reported) code(c *coder) {
	list(c, &m.Partitions, func(c *coder, r *streamtime.Report) {
		integer(c, &r.Partition)
		c.int64(&r.Next)
		c.int64(&r.Lane.Source)
		c.int64(&r.Lane.Output)
		c.bool(&r.Lane.Shifted)
		c.int64(&r.Inflow.End)
		c.bool(&r.Inflow.Fed)
		list(c, &r.Inflow.Feeders, (*coder).uint64)
		c.int64(&r.Inflow.Produced)
		integer(c, &r.Inflow.ProducedAgo)
		integer(c, &r.Quiet)
		c.bool(&r.Buffering)
		c.text(&r.Stalled)
		c.int64(&r.StreamTime)
		c.text(&r.WaitingFor)
	})
}

// ReportedTimers is Reported with the pending timer of each partition.
type ReportedTimers struct{ Reported }

func (m *ReportedTimers) code(c *coder) {
	m.Reported.code(c)
	for i := range m.Partitions {
		c.bool(&m.Partitions[i].Timer.Pending)
		c.int64(&m.Partitions[i].Timer.At)
	}
}

// ReportedClocks is ReportedTimers with the clock and the bound of each partition.
type ReportedClocks struct{ ReportedTimers }

func (m *ReportedClocks) code(c *coder) {
	m.ReportedTimers.code(c)
	for i := range m.Partitions {
		clock := int32(m.Partitions[i].Lane.Clock)
		integer(c, &clock)
		m.Partitions[i].Lane.Clock = streamtime.Clock(clock)
		c.int64(&m.Partitions[i].Bound)
	}
}
