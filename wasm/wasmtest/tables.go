package wasmtest

// Lookup looks up each record's key in a table, and emits the row as the value. A record without a row is kept. Keys
// must not be null, and the rows of one call must fit in 1 MiB. A row above 4 bytes takes two calls of table_get.
func Lookup(table string) []byte {
	return lookup(table, func(g guest, c *Code) {
		g.act(c, 3, 4+16)
		lastRow(c, 28)
	})
}

// RouteByTable is Lookup, but routes the record to the topic that the row names.
func RouteByTable(table string) []byte {
	return lookup(table, func(g guest, c *Code) {
		g.act(c, 2, 0)
		lastRow(c, 8)
	})
}

// lastRow sets a pointer and the length behind it, in the last action, to the row that lookup found.
func lastRow(c *Code, at int) {
	c.Get(localOut).I32(64).Sub().Get(localA).Store32(at)
	c.Get(localOut).I32(64).Sub().Get(localB).Store32(at + 4)
}

// lookup runs found with the row's address in localA and its length in localB.
func lookup(table string, found func(g guest, c *Code)) []byte {
	const firstBuffer, rowsAt = 4, 3 << 20 // behind the input and output of any batch of up to 400 KiB
	m := New().Memory(64, 0).Data(dataAt, table)
	get := m.Import("wasmill_v1", "table_get", I32+I32+I32+I32+I32+I32, I32)
	g := newGuest(m)
	return g.each(func(c *Code) {
		arguments := func() *Code {
			c.I32(dataAt).I32(int32(len(table)))
			return c.Get(localPtr).Get(localDesc).Load32(0).Add().Get(localDesc).Load32(4).Get(localA)
		}
		c.Get(localC).I32(rowsAt).Add().Set(localA) // localC counts the bytes of earlier rows
		c.Block()
		arguments().I32(firstBuffer).Call(get).Tee(localB).I32(-1).Eq().If()
		g.act(c, 1, 0)
		c.Br(1).End()
		c.Get(localB).I32(firstBuffer).Gt().If()
		arguments().Get(localB).Call(get).Set(localB)
		c.End()
		found(g, c)
		c.Get(localC).Get(localB).Add().Set(localC)
		c.End()
	})
}
