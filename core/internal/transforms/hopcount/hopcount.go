// Package hopcount reads and writes the record headers that bound cycles between topics. The broker restores these
// headers after it runs a module, so that a module cannot reset them.
package hopcount

import (
	"slices"
	"strconv"

	"github.com/wasmill/wasmill/core/record"
)

// Header is the name of a header that holds a decimal count.
type Header string

const (
	// Routes counts how often derivations have routed a record to each other.
	Routes Header = "wasmill.hops"
	// DeadLetters counts how often work queues and sinks have turned a record into a dead letter or a reply.
	DeadLetters Header = "wasmill.queue.hops"
)

// Max is the count at which a record is in a cycle.
const Max = 16

// Get returns the count of r, or 0 if the header is missing or malformed.
func (h Header) Get(r *record.Record) int {
	i := slices.IndexFunc(r.Headers, h.matches)
	if i < 0 {
		return 0
	}
	count, err := strconv.ParseUint(string(r.Headers[i].Value), 10, 31)
	if err != nil {
		return 0
	}
	return int(count)
}

// Set sets the count of r. It replaces r.Headers and does not write to the previous slice.
func (h Header) Set(r *record.Record, count int) {
	if h.Get(r) != count {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), h.matches)
		r.Headers = append(r.Headers, record.RecordHeader{Key: []byte(h), Value: []byte(strconv.Itoa(count))})
	}
}

// Copy gives dst the count of src.
func (h Header) Copy(dst, src *record.Record) { h.Set(dst, h.Get(src)) }

func (h Header) matches(header record.RecordHeader) bool { return string(header.Key) == string(h) }
