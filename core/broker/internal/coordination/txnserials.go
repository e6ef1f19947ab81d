package coordination

import (
	"sync"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/record"
)

// maxConnectionSerials bounds the producers whose serials one connection remembers.
const maxConnectionSerials = 64

// ConnectionSerials remembers which transaction of an epoch each producer on one client connection has open.
//
// A producer that keeps its epoch does not say which transaction it ends. Its request can be delayed by the network or
// by a paused broker until the producer has repeated it elsewhere and has begun the next transaction. The request
// therefore carries the serial that its connection knows, and the coordinator accepts only the current one. A refusal
// teaches the connection that serial: a live producer then retries, whereas an abandoned connection sends nothing more.
//
// Transactional offsets do not name their transaction either. As in Kafka, the group's coordinator accepts them. Another
// broker forwards them only if the connection knows the current serial, and otherwise responds with NOT_COORDINATOR.
//
// The zero value is ready for use. It is safe for concurrent use.
type ConnectionSerials struct {
	// EndsOnce marks a client that may never retry an EndTxn, such as KafkaJS. If the connection knows no serial, it takes
	// the current one from the coordinator on the same broker. A broker that is no longer the coordinator cannot provide it.
	EndsOnce atomic.Bool

	ends serials
	// offsets is separate, so that delayed offsets do not admit a delayed end that follows them.
	offsets serials
}

// LearnSerial records that offsets on a connection have met a transaction, and reports whether the connection knew it.
func LearnSerial(c *ConnectionSerials, t record.Numbered) (known bool) {
	known = c.offsets.get(t.Transaction) == t.Serial || c.ends.get(t.Transaction) == t.Serial
	c.offsets.set(t.Transaction, t.Serial)
	return known
}

// serials maps producers to serials.
type serials struct {
	mu sync.Mutex // guards of
	of map[record.Transaction]int64
}

func (s *serials) get(t record.Transaction) int64 {
	serial, _ := s.find(t)
	return serial
}

func (s *serials) find(t record.Transaction) (serial int64, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	serial, known = s.of[t]
	return serial, known
}

func (s *serials) set(t record.Transaction, serial int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.of[t]; !known && (s.of == nil || len(s.of) >= maxConnectionSerials) {
		s.of = map[record.Transaction]int64{} // a forgotten serial costs one retry
	}
	s.of[t] = serial
}

func (s *serials) forget(t record.Transaction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.of, t)
}
