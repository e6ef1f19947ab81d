package wasmill

import (
	"encoding/binary"
	"iter"
	"slices"
)

// A module that calls a function of this file runs only in derivations, and gets one record or timer per call. Its
// changes are undone if it fails on the record or rejects it.

// IsTimer reports whether the record is a timer that has fired: see SetTimer.
func (r *Record) IsTimer() bool { return r.d.flags&1 != 0 }

// StateGet returns the value of a key, unless it is missing or has expired.
func StateGet(key []byte) (value []byte, found bool) {
	return receive(func(buf []byte) int32 { return hostStateGet(key, buf) })
}

// StatePut stores a value that expires when StateTime has advanced by ttlMillis, or never if that is 0.
func StatePut(key, value []byte, ttlMillis int64) { hostStatePut(key, value, ttlMillis) }

// StateDelete removes a key, if it exists.
func StateDelete(key []byte) { hostStateDelete(key) }

// StateRange yields the entries with from <= key < to, in byte order. An empty to means no upper bound. The state may
// be changed during the iteration.
func StateRange(from, to []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for next := from; ; {
			entry, found := receive(func(buf []byte) int32 { return hostStateRange(next, to, buf) })
			if !found {
				return
			}
			end := 4 + binary.LittleEndian.Uint32(entry)
			next = append(slices.Clone(entry[4:end]), 0)
			if !yield(entry[4:end:end], entry[end:]) {
				return
			}
		}
	}
}

// StateTime is stream time: the greatest timestamp that the stage has processed in this partition, including the current
// record's.
func StateTime() int64 { return hostStateTime() }

// SetTimer sets a timer. Once StateTime reaches at, the transform gets a record for which IsTimer is true, with this
// key and at as its timestamp. Setting the same key and time again has no effect.
func SetTimer(key []byte, at int64) { hostTimerSet(key, at) }

// DeleteTimer removes a timer, if it exists.
func DeleteTimer(key []byte, at int64) { hostTimerDelete(key, at) }

// receive calls read until its result fits. A negative length means that there is none.
func receive(read func(buf []byte) int32) ([]byte, bool) {
	for buf := make([]byte, 64); ; {
		n := int(read(buf))
		if n < 0 {
			return nil, false
		}
		if n <= len(buf) {
			return buf[:n], true
		}
		buf = make([]byte, n)
	}
}
