package wasmill

import "unsafe"

//go:wasmimport wasmill_v1 table_get
func importTableGet(table, key string, buf unsafe.Pointer, size uint32) int32

func hostTableGet(table string, key, buf []byte) int32 {
	return importTableGet(table, borrowed(key), unsafe.Pointer(&buf[0]), uint32(len(buf)))
}
