package wasmtest

// Mirror declares the integer "n", and that of each element of "parts". It keeps a record whose n exceeds limit, and rejects any other
// whose n is a multiple of 16. In the rest, it replaces n with limit+1-n, and swaps the first part with the last. It takes no tombstones.
func Mirror(limit int32) []byte {
	const (
		declaration = `{"fields":[{"name":"n","type":"u32","required":true},
			{"name":"parts","type":"array","of":{"type":"object","fields":[{"name":"n","type":"u32"},{"type":"origin"}]}}]}`
		partBytes           = 16
		declarationAt, swap = dataAt + 128, dataAt + 64
	)
	m := New().Data(dataAt, CommandMessage).Data(declarationAt, declaration)
	declare := m.Import("wasmill_v1", "declare_fields", I32+I32, "")
	g := newGuest(m)
	g.Func("wasmill_fields_v1", "", I32, 0, func(c *Code) { c.I32(declarationAt).I32(int32(len(declaration))).Call(declare).I32(2) })
	return g.each(func(c *Code) {
		c.Get(localPtr).Get(localDesc).Load32(8).Add().Tee(localA).Load32(0).Set(localC).Block()
		c.Get(localC).I32(limit).Gt().If()
		g.act(c, 1, 0)
		c.Br(1).End()

		c.Get(localC).I32(15).And().Eqz().If()
		g.act(c, 4, 0)
		g.last(c, 56, dataAt)
		g.last(c, 60, int32(len(CommandMessage)))
		c.Br(1).End()

		c.Get(localA).I32(limit + 1).Get(localC).Sub().Store32(0)
		c.Get(localA).Load32(12).If()
		c.Get(localA).Get(localA).Load32(8).Add().Tee(localB)
		c.Get(localA).Load32(12).I32(1).Sub().I32(partBytes).Mul().Add().Set(localC)
		c.I32(swap).Get(localB).I32(partBytes).MemoryCopy()
		c.Get(localB).Get(localC).I32(partBytes).MemoryCopy()
		c.Get(localC).I32(swap).I32(partBytes).MemoryCopy()
		c.End()

		c.Get(localDesc).Load32(12).Set(localB)
		g.act(c, 3, 4+16+32)
		lastRow(c, 28)
		c.End()
	})
}
