//go:build !wasip1

package wasmill

import (
	"encoding/binary"
	"slices"
)

// HostState is the store behind the state functions in native builds. Package wasmilltest provides one.
type HostState interface {
	Get(key []byte) (value []byte, found bool)
	Put(key, value []byte, ttlMillis int64)
	Delete(key []byte)
	// First returns the first entry with from <= key < to. An empty to means no upper bound.
	First(from, to []byte) (key, value []byte, found bool)
	Time() int64
	SetTimer(key []byte, at int64)
	DeleteTimer(key []byte, at int64)
}

func hostState() HostState {
	var s HostState
	if calling.host.State != nil {
		s = calling.host.State()
	}
	if s == nil {
		panic("state exists only while a derivation processes a record; in a test, use Runner.RunStateful")
	}
	return s
}

func hostStateGet(key, buf []byte) int32 {
	value, found := hostState().Get(key)
	if !found {
		return -1
	}
	copy(buf, value)
	return int32(len(value))
}

func hostStateRange(from, to, buf []byte) int32 {
	key, value, found := hostState().First(from, to)
	if !found {
		return -1
	}
	entry := slices.Concat(binary.LittleEndian.AppendUint32(nil, uint32(len(key))), key, value)
	copy(buf, entry)
	return int32(len(entry))
}

func hostStatePut(key, value []byte, ttl int64) { hostState().Put(key, value, ttl) }
func hostStateDelete(key []byte)                { hostState().Delete(key) }
func hostStateTime() int64                      { return hostState().Time() }
func hostTimerSet(key []byte, at int64)         { hostState().SetTimer(key, at) }
func hostTimerDelete(key []byte, at int64)      { hostState().DeleteTimer(key, at) }
