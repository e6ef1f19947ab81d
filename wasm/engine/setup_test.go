package engine

import (
	"testing"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

func TestPassiveDataRaisesTheFuelOfAStart(t *testing.T) {
	e, _ := newEngine(t, Options{})
	for passive, want := range map[int]int64{0: 1e9, 100_000: 2e9, 4 << 20: 16e9} {
		m := wasmtest.New().Data(0, "active data does not count").Passive(make([]byte, passive))
		m.Func(abi.ExportAlloc, wasmtest.I32, wasmtest.I32, 0, func(c *wasmtest.Code) { c.I32(2048) })
		m.Func(abi.ExportProcess, wasmtest.I32+wasmtest.I32, wasmtest.I64, 0, func(c *wasmtest.Code) { c.I64(0) })
		if got := newPool(t, e, m.Bytes(), PoolOptions{}).idle[0].call.tank.limit.Limit; got != want {
			t.Errorf("%d passive bytes: a start may use %d, want %d", passive, got, want)
		}
	}
}
