package wasmtest

import "encoding/binary"

// Hostile are modules that take as much as they can of something, each with one record. Those that come to an end fail.
func Hostile() map[string][]byte {
	process := func(pages int, code func(c *Code)) []byte {
		return With(Parts{Memory: [2]int{pages, 0}, Process: code})
	}
	const mega = 1 << 20
	return map[string][]byte{
		"loop":        process(1, func(c *Code) { c.Forever().Unreachable() }),
		"recursion":   process(1, func(c *Code) { deep(c).Unreachable() }),
		"deep stack":  holdingStack(),
		"denormals":   process(1, func(c *Code) { denormals(c).Unreachable() }),
		"divisions":   process(1, func(c *Code) { divisions(c).Unreachable() }),
		"cache miss":  process(1023, func(c *Code) { chase(c).Unreachable() }),
		"memory.fill": process(1024, func(c *Code) { c.Loop().I32(0).I32(1).I32(64 * mega).MemoryFill().Br(0).End().Unreachable() }),
		"memory.grow": process(1, func(c *Code) {
			c.Loop().I32(16).MemoryGrow().Drop().I32(0).I32(1).MemorySize().I32(1 << 16).Mul().MemoryFill().Br(0).End().Unreachable()
		}),
		"memory.init": initializing(),
		"references":  process(1, func(c *Code) { c.Loop().Raw(0xd2, 1).Drop().Br(0).End().Unreachable() }), // ref.func
		"elements":    starting(),
		"new lines":   writing("\n"),
		"colons":      writing(":\n"),
	}
}

// deep calls itself until the stack is full.
func deep(c *Code) *Code { return c.Get(0).Get(1).Call(1).Drop() }

// holdingStack calls itself 400,000 levels deep, and loops there.
func holdingStack() []byte {
	return With(Parts{Process: func(c *Code) {
		c.Get(1).I32(400_000).Gt().If().Forever().End()
		c.Get(0).Get(1).I32(1).Add().Call(1)
	}})
}

// denormals multiplies numbers for which processors need a hundred times as long as for others.
func denormals(c *Code) *Code {
	number := func(bits uint64) *Code { return c.Raw(binary.LittleEndian.AppendUint64([]byte{0x44}, bits)...) }
	c.I32(0)
	number(1<<40).Raw(0x39, 3, 0) // f64.store
	c.Loop().I32(0).I32(0).Raw(0x2b, 3, 0)
	for range 100 {
		number(0x3fefffffffffffff).Raw(0xa2) // 0.99..., f64.mul
	}
	return c.Raw(0x39, 3, 0).Br(0).End()
}

func divisions(c *Code) *Code {
	c.Loop().I32(0).I32(0).Raw(0x29, 3, 0) // i64.load
	for range 100 {
		c.I64(-1<<62 + 12345).Raw(0x7c).I64(3).Raw(0x7f) // i64.add, i64.div_s
	}
	return c.Raw(0x37, 3, 0).Br(0).End()
}

// chase follows a chain of half a million addresses in an order that no processor foresees.
func chase(c *Code) *Code {
	const base, lines, step = 1 << 20, 1 << 19, 64
	c.Loop() // local 2 counts
	c.Get(2).I32(step).Mul().I32(base).Add()
	c.Get(2).I32(1664525).Mul().I32(1013904223).Add().I32(lines - 1).And().I32(step).Mul().I32(base).Add()
	c.Store32(0)
	c.Get(2).I32(1).Add().Tee(2).I32(lines - 1).Gt().Eqz().BrIf(0).End()
	c.I32(base).Set(2).Loop().Get(2)
	for range 500 {
		c.Load32(0)
	}
	return c.Set(2).Br(0).End()
}

// writing writes a megabyte of a text to standard error, again and again.
func writing(text string) []byte {
	const at, size = 1 << 20, 1 << 20
	return With(Parts{
		Memory:  [2]int{40, 0},
		Imports: [][4]string{{"wasi_snapshot_preview1", "fd_write", I32 + I32 + I32 + I32, I32}},
		Data:    text,
		Process: func(c *Code) {
			c.Loop().Get(2).I32(at).Add().Get(2).I32(int32(len(text))).Raw(0x70).I32(DataAt).Add().Load8(0).Store8(0) // i32.rem_u
			c.Get(2).I32(1).Add().Tee(2).I32(size - 1).Gt().Eqz().BrIf(0).End()
			c.I32(0).I32(at).Store32(0).I32(4).I32(size).Store32(0)
			c.Loop().I32(2).I32(0).I32(1).I32(8).Call(0).Drop().Br(0).End().Unreachable()
		},
	})
}

// initializing copies a data segment of 16 MiB to the memory, again and again.
func initializing() []byte {
	const size = 16 << 20
	m := New().Memory(size>>16+2, 0).Passive(make([]byte, size))
	m.Func("wasmill_alloc", I32, I32, 0, func(c *Code) { c.I32(2048) })
	m.Func("wasmill_process_v1", I32+I32, I64, 0, func(c *Code) {
		c.Loop().I32(1<<16).I32(0).I32(size).Raw(0xfc, 8, 0, 0).Br(0).End().Unreachable()
	})
	return m.Bytes()
}

// starting takes much of the host for each instance, and needs a new one for each record.
func starting() []byte {
	const elements = 200_000 // the most that is accepted
	m := New().Table(elements)
	f := m.Func("wasmill_alloc", I32, I32, 0, func(c *Code) { c.I32(2048) })
	m.Func("wasmill_process_v1", I32+I32, I64, 0, func(c *Code) { c.Unreachable() })
	return m.Elements(elements, f).Bytes()
}
