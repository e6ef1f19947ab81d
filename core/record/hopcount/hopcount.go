// Package hopcount reads and writes the record headers that bound cycles between topics. The broker restores them
// after it runs a module, so that a module cannot reset them. Cycles are bounded instead of refused, because retries
// through dead letters and replies are useful.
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
	// Sinks counts how often sinks have sent a record to a system from which it may return.
	Sinks Header = "wasmill.sink.hops"
)

// HTTPHeader carries the count of Sinks in a request.
const HTTPHeader = "Wasmill-Hops"

// Max is the count at which a record is in a cycle.
const Max = 16

// Get returns the count of r, or 0 if the header is missing or malformed.
func (h Header) Get(r *record.Record) int {
	i := slices.IndexFunc(r.Headers, h.matches)
	if i < 0 {
		return 0
	}
	return Parse(r.Headers[i].Value)
}

// Parse returns the count in the value of a header, or 0 if it is malformed.
func Parse(value []byte) int {
	count, err := strconv.ParseUint(string(value), 10, 31)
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
func (h Header) Copy(dst, src *record.Record) {
	if len(dst.Headers)+len(src.Headers) > 0 {
		h.Set(dst, h.Get(src))
	}
}

// Keep is Copy, except that dst keeps a greater count.
func (h Header) Keep(dst, src *record.Record) {
	if count := h.Get(src); count > 0 && count > h.Get(dst) {
		h.Set(dst, count)
	}
}

// Restore gives the output of a stage the counts of its input, other than Routes.
func Restore(dst, src *record.Record) {
	if len(dst.Headers)+len(src.Headers) > 0 {
		DeadLetters.Copy(dst, src)
		Sinks.Keep(dst, src)
	}
}

func (h Header) matches(header record.RecordHeader) bool { return string(header.Key) == string(h) }
