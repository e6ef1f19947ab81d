package schema

import (
	"runtime"
	"testing"
)

func TestSizeCoversThePlansOfAProtobufSchema(t *testing.T) {
	live := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	for name, text := range map[string]string{
		"fields":   "message M {" + numbered(5000, "int32 f# = #;", " ") + "}",
		"messages": numbered(3000, "message M# { int32 f = 1; }", " "),
		"maps":     "message M {" + numbered(2000, "map<string,int32> f# = #;", " ") + "}",
	} {
		before := live()
		s := compiled(t, Protobuf, `syntax = "proto3";`+text)
		s.format.(*protoFormat).plans()
		if retained := live() - before; retained > s.Size() {
			t.Errorf("%s: the schema retains %d bytes, and its size is %d", name, retained, s.Size())
		}
	}
}
