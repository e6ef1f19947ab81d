package timezone

import (
	"errors"
	"time"
	"unsafe"
)

//go:wasmimport wasmill_v1 time_zone
func importTimeZone(name string, buf unsafe.Pointer, size uint32) int32

func load(name string) (*time.Location, error) {
	size := importTimeZone(name, nil, 0)
	if size <= 0 {
		return nil, errors.New("unknown time zone " + name)
	}
	data := make([]byte, size)
	importTimeZone(name, unsafe.Pointer(&data[0]), uint32(size))
	return time.LoadLocationFromTZData(name, data)
}
