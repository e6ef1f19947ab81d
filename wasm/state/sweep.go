package state

// sweepCursor is where Sweep continues.
type sweepCursor struct {
	entry entryID // the last one that was visited in a complete table
	key   string  // the next one of the base
}

// Sweep deletes the expired values among the next entries, and starts over at their end. Modules cannot observe it. It stops
// early when the table holds maxHeld bytes, or its changes would exceed one checkpoint.
func (t *Table) Sweep(entries, maxHeld int) {
	if t.base == nil || t.usage.Expiring == 0 {
		return
	}
	mayGoOn := func() bool {
		entries--
		return entries >= 0 && t.Held() < maxHeld && t.ChangedBytes() < maxSweptBytes
	}
	if t.complete {
		t.sweepEntries(mayGoOn)
	} else {
		t.sweepBase(mayGoOn)
	}
}

func (t *Table) sweepEntries(mayGoOn func() bool) {
	for ; int(t.sweep.entry) < len(t.entries.all); t.sweep.entry++ {
		if !mayGoOn() {
			return
		}
		if e := t.entries.at(t.sweep.entry + 1); e.value.present() && t.hasExpired(t.entries.bytes(e.key), t.entries.bytes(e.value)) {
			t.set(t.entries.bytes(e.key), nil)
		}
	}
	t.sweep.entry = 0
}

func (t *Table) sweepBase(mayGoOn func() bool) {
	from := t.sweep.key
	t.sweep.key = ""
	t.fail(t.base.Scan(from, "\xff", func(key, value []byte) bool {
		if !mayGoOn() {
			t.sweep.key = string(key)
			return false
		}
		if !t.hasExpired(key, value) || t.isDirty(key) {
			return true
		}
		if id, hash := t.entries.find(key); id == 0 {
			t.entries.insert(key, hash, value)
		}
		t.set(key, nil)
		return true
	}))
}

func (t *Table) hasExpired(key, value []byte) bool {
	if value[0] != expiring {
		return false
	}
	stage, kind, _ := split(key)
	if kind != kindValue {
		return false
	}
	s := t.stages[string(stage)]
	if s == nil {
		s = t.Stage(string(stage))
	}
	return !s.live(value)
}
