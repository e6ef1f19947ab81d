package wasmtest

// Probe exposes host state to tests. The first byte of each value selects what it does with the record. "The key" is
// the value of "key" in its configuration.
//
//	p emit the principal            u emit 16 random bytes        k emit the key
//	s store the value and keep      g emit the stored value       t trap
//	K emit with the key as the record key
//	l log the key and keep          m count a metric named after the key and keep
//	r reject with the key           b fail the call with the key  x route to the topic that the key names
//
// Other records are kept. The module logs its configuration at startup, and refuses it if it contains "refuse".
func Probe() []byte {
	const (
		nameAt, refuseAt                       = dataAt, dataAt + 16
		keyAt, principalAt, storedAt, randomAt = 4 << 10, 12 << 10, 16 << 10, 32 << 10
		room                                   = 4 << 10
		inherit                                = 4 + 16 // key and headers
	)
	m := New().Data(nameAt, "key").Data(refuseAt, "refuse")
	log := m.Import("wasmill_v1", "log", I32+I32+I32, "")
	config := m.Import("wasmill_v1", "config_get", I32+I32+I32+I32, I32)
	metric := m.Import("wasmill_v1", "metric_add", I32+I32+I64, "")
	random := m.Import("wasmill_v1", "random", I32+I32, "")
	principal := m.Import("wasmill_v1", "principal", I32+I32, I32)
	g := newGuest(m)
	keyLen, storedLen := m.Global(0), m.Global(0)
	m.Func("wasmill_init_v1", I32+I32, I32, 0, func(c *Code) {
		c.I32(1).Get(0).Get(1).Call(log)
		c.I32(nameAt).I32(3).I32(keyAt).I32(2 * room).Call(config).GlobalSet(keyLen)
		c.I32(refuseAt).I32(6).I32(0).I32(0).Call(config).I32(1).Add()
	})
	return g.each(func(c *Code) {
		value := func() *Code { return c.Get(localPtr).Get(localDesc).Load32(8).Add() }
		field := func() *Code { return c.Get(localOut).I32(64).Sub() } // of the last action
		on := func(command byte, body func()) {
			value().Load8(0).I32(int32(command)).Eq().If()
			body()
			c.Br(1).End()
		}
		withKey := func(kind, flags int32, at int) {
			g.act(c, kind, flags)
			g.last(c, at, keyAt)
			field().GlobalGet(keyLen).Store32(at + 4)
		}
		c.Block()
		on('p', func() {
			g.act(c, 3, inherit)
			g.last(c, 28, principalAt)
			field().I32(principalAt).I32(room).Call(principal).Store32(32)
		})
		on('u', func() {
			c.I32(randomAt).Get(localIndex).I32(16).Mul().Add().Tee(localA).I32(16).Call(random)
			g.act(c, 3, inherit)
			field().Get(localA).Store32(28)
			g.last(c, 32, 16)
		})
		on('s', func() {
			c.Get(localDesc).Load32(12).GlobalSet(storedLen).I32(storedAt)
			value().GlobalGet(storedLen).MemoryCopy()
			g.act(c, 1, 0)
		})
		on('g', func() { g.act(c, 3, inherit); g.last(c, 28, storedAt); field().GlobalGet(storedLen).Store32(32) })
		on('k', func() { withKey(3, inherit, 28) })
		on('K', func() { withKey(3, 8+16, 20) })
		on('r', func() { withKey(4, 0, 56) })
		on('x', func() { withKey(2, 0, 8) })
		on('l', func() { c.I32(1).I32(keyAt).GlobalGet(keyLen).Call(log); g.act(c, 1, 0) })
		on('m', func() { c.I32(keyAt).GlobalGet(keyLen).I64(1).Call(metric); g.act(c, 1, 0) })
		on('b', func() { c.I64(-1<<63 | keyAt<<32).GlobalGet(keyLen).Extend().Or64().Return() })
		on('t', func() { c.Unreachable() })
		g.act(c, 1, 0)
		c.End()
	})
}

// Rekey gives every record the key "new". It has no imports.
func Rekey() []byte {
	g := newGuest(New().Data(dataAt, "new"))
	return g.each(func(c *Code) {
		g.act(c, 3, 8+16)
		g.last(c, 20, dataAt)
		g.last(c, 24, 3)
	})
}
