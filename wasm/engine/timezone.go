package engine

import (
	"github.com/tetratelabs/wazero/api"

	"github.com/wasmill/wasmill/wasm/timezone"
)

func hostTimeZone(c *call, mem api.Memory, stack []uint64) {
	const maxName = 64 // longer than every name
	name := c.view(mem, stack[0], stack[1])
	data, ok := timezone.Data(string(name[:min(len(name), maxName)]))
	if !ok {
		stack[0] = api.EncodeI32(-1)
		return
	}
	stack[0] = c.give(mem, stack[2], stack[3], data)
}
