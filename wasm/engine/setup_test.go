package engine

import (
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// A module with a large data file needs more than the default memory before a stage can say so.
func TestUploadMayUseTheMemoryOfAnyStage(t *testing.T) {
	e, _ := newEngine(t, Options{DefaultMemoryBytes: 1 << 20, MaxMemoryBytes: 4 << 20})
	m := wasmtest.New().Memory(32, 0)
	m.Func(abi.ExportAlloc, wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(2048) })
	m.Func(abi.ExportProcess, wasmtest.I32+wasmtest.I32, wasmtest.I64, 0, func(c *wasmtest.Code) { c.I64(0) })
	m.Func(abi.ExportInitialize, "", "", 0, func(c *wasmtest.Code) { c.I32(8).MemoryGrow().I32(-1).Eq().If().Unreachable().End() })
	newPool(t, e, m.Bytes(), PoolOptions{Limits: Limits{MemoryBytes: 3 << 20}})
}

func TestFuelOfAStartGrowsWithTheModule(t *testing.T) {
	e, _ := newEngine(t, Options{})
	for data, want := range map[int]int64{0: 1e9, 100_000: 2e9, 4 << 20: 16e9} {
		m := wasmtest.New().Memory(64, 0).Data(0, string(make([]byte, data/2))).Passive(make([]byte, data/2))
		m.Func(abi.ExportAlloc, wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(2048) })
		m.Func(abi.ExportProcess, wasmtest.I32+wasmtest.I32, wasmtest.I64, 0, func(c *wasmtest.Code) { c.I64(0) })
		if got := newPool(t, e, m.Bytes(), PoolOptions{}).idle[0].call.tank.limit.Limit; got < want || got > want*101/100 {
			t.Errorf("%d bytes of data: a start may use %d, want about %d", data, got, want)
		}
	}
}
