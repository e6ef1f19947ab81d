package wasmill

import "unsafe"

//go:wasmimport wasmill_v1 state_get
func importStateGet(key string, buf unsafe.Pointer, size uint32) int32

//go:wasmimport wasmill_v1 state_put
func importStatePut(key, value string, ttl int64)

//go:wasmimport wasmill_v1 state_delete
func importStateDelete(key string)

//go:wasmimport wasmill_v1 state_range
func importStateRange(from, to string, buf unsafe.Pointer, size uint32) int32

//go:wasmimport wasmill_v1 state_time
func hostStateTime() int64

//go:wasmimport wasmill_v1 timer_set
func importTimerSet(key string, at int64)

//go:wasmimport wasmill_v1 timer_delete
func importTimerDelete(key string, at int64)

// borrowed passes bytes to the broker without a copy.
func borrowed(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func hostStateGet(key, buf []byte) int32 {
	return importStateGet(borrowed(key), unsafe.Pointer(&buf[0]), uint32(len(buf)))
}

func hostStateRange(from, to, buf []byte) int32 {
	return importStateRange(borrowed(from), borrowed(to), unsafe.Pointer(&buf[0]), uint32(len(buf)))
}

func hostStatePut(key, value []byte, ttl int64) { importStatePut(borrowed(key), borrowed(value), ttl) }
func hostStateDelete(key []byte)                { importStateDelete(borrowed(key)) }
func hostTimerSet(key []byte, at int64)         { importTimerSet(borrowed(key), at) }
func hostTimerDelete(key []byte, at int64)      { importTimerDelete(borrowed(key), at) }
