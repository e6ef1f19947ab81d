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
// The zero value is ready for use. It is safe for concurrent use.
type ConnectionSerials struct {
	// EndsOnce marks a client that may never retry an EndTxn, such as KafkaJS. If the connection knows no serial, it takes
	// the current one from the coordinator on the same broker. A broker that is no longer the coordinator cannot provide it.
	EndsOnce atomic.Bool

	mu      sync.Mutex // guards serials
	serials map[record.Transaction]int64
}

func (c *ConnectionSerials) get(t record.Transaction) (serial int64, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	serial, known = c.serials[t]
	return serial, known
}

func (c *ConnectionSerials) forget(t record.Transaction) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.serials, t)
}

func (c *ConnectionSerials) set(t record.Transaction, serial int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.serials[t]; !known && (c.serials == nil || len(c.serials) >= maxConnectionSerials) {
		c.serials = map[record.Transaction]int64{} // a forgotten serial costs one retry
	}
	c.serials[t] = serial
}
