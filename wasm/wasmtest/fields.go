package wasmtest

// Declared declares fields, and obeys the first byte of each record's key: 'k' keeps the record, 'r' routes it to the topic "other",
// 'i' emits the inherited value and 'w' the key as a whole value. Any other byte emits the frame, with 1 added to its first u32 if
// the byte is '+'.
func Declared(declaration string) []byte {
	const topic, declarationAt = "other", 3 << 20 // behind the input and output of any batch of up to 400 KiB
	m := New().Memory(64, 0).Data(dataAt, topic).Data(declarationAt, declaration)
	declare := m.Import("wasmill_v1", "declare_fields", I32+I32, "")
	g := newGuest(m)
	g.Func("wasmill_fields_v1", "", I32, 0, func(c *Code) { c.I32(declarationAt).I32(int32(len(declaration))).Call(declare).I32(1) })
	return g.each(func(c *Code) {
		pointTo := func(field int) {
			c.Get(localPtr).Get(localDesc).Load32(field).Add().Set(localA).Get(localDesc).Load32(field + 4).Set(localB)
		}
		on := func(command byte, kind, flags int32, finish func()) {
			c.Get(localC).I32(int32(command)).Eq().If()
			g.act(c, kind, flags)
			finish()
			c.Br(1).End()
		}
		pointTo(0)
		c.Get(localA).Load8(0).Set(localC).Block() // a null key points to the input's header, which is no command
		on('k', 1, 0, func() {})
		on('i', 3, 4+8+16, func() {})
		on('w', 3, 4+16, func() { lastRow(c, 28) })
		on('r', 2, 0, func() {
			c.I32(dataAt).Set(localA).I32(int32(len(topic))).Set(localB)
			lastRow(c, 8)
		})
		pointTo(8)
		c.Get(localA).Get(localA).Load32(0).Get(localC).I32('+').Eq().Add().Store32(0)
		g.act(c, 3, 4+16+32)
		lastRow(c, 28)
		c.End()
	})
}
