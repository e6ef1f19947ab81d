package state

import (
	"bytes"
	"encoding/binary"
	"math"
)

// A stored key is the stage's name, a zero byte, a kind, and the rest. See docs/formats/state.md.
const (
	kindClock = 'c' // no rest; the value is an encoded clock
	kindCount = 'n' // the name of a counter; the value is its total in 8 bytes
	kindValue = 'k' // the module's key; the value has a header
	kindTimer = 't' // the time and the module's key; the value is one zero byte
)

// The first byte of a stored value of kindValue.
const (
	permanent = 0
	expiring  = 1 // the expiry time follows
)

const (
	timeBytes      = 8
	heldClockBytes = 2*timeBytes + 1
	never          = math.MaxInt64
)

func prefixOf(stage string, kind byte) string { return stage + "\x00" + string(kind) }

// appendTime encodes times so that their bytes sort as they do.
func appendTime(b []byte, t int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(t)^1<<63) }

func timeOf(b []byte) int64 { return int64(binary.BigEndian.Uint64(b) ^ 1<<63) }

// appendHeader appends what precedes a module's value.
func appendHeader(b []byte, expires int64) []byte {
	if expires == never {
		return append(b, permanent)
	}
	return appendTime(append(b, expiring), expires)
}

func decodeValue(stored []byte) (value []byte, expires int64) {
	if stored[0] == permanent {
		return stored[1:], never
	}
	return stored[1+timeBytes:], timeOf(stored[1:])
}

// split returns the stage and the kind of a stored key; the kind is 0 if it has none.
func split(key []byte) (stage []byte, kind byte, rest []byte) {
	stage, rest, _ = bytes.Cut(key, []byte{0})
	if len(rest) == 0 {
		return stage, 0, nil
	}
	return stage, rest[0], rest[1:]
}

// Valid reports whether a key and a value have the stored format. A nil value is a deletion.
func Valid(key, value []byte) bool {
	switch _, kind, rest := split(key); kind {
	case kindClock:
		return value == nil || validClock(value)
	case kindCount:
		return value == nil || len(value) == 8
	case kindTimer:
		return len(rest) >= timeBytes && (value == nil || len(value) == 1)
	case kindValue:
		return value == nil || len(value) > 0 && value[0] == permanent || len(value) > timeBytes && value[0] == expiring
	}
	return false
}
