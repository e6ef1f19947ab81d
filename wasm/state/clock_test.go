package state

import (
	"encoding/hex"
	"testing"
)

func TestTarget(t *testing.T) {
	for name, c := range map[string]struct {
		shifted, timer bool
		tick           Tick
		want           int64
	}{
		"watermark":              {tick: Tick{Watermark: 40}, want: 40},
		"watermark ahead":        {tick: Tick{Watermark: 900, Stalled: true}, want: 900},
		"no watermark":           {tick: Tick{Watermark: unknown}, want: 0},
		"idle":                   {tick: Tick{Watermark: 40, Idle: true}, want: 100},
		"elapsed":                {timer: true, tick: Tick{Idle: true, Elapsed: 7}, want: 107},
		"elapsed without timers": {tick: Tick{Idle: true, Elapsed: 7}, want: 100},
		"overflow":               {timer: true, tick: Tick{Watermark: never - 1, Idle: true, Elapsed: 7}, want: never},
		"shifted":                {shifted: true, tick: Tick{Watermark: 900}, want: 100},
		"shifted and stalled":    {shifted: true, tick: Tick{Watermark: 900, Stalled: true}, want: 0},
	} {
		table := NewTable(nil, Usage{})
		s := table.Stage("s")
		s.BeginHeld(100, c.shifted)
		if c.timer {
			s.SetTimer(nil, 500)
		}
		s.BeginHeld(200, true)
		s.Abort()
		s.Flush()
		table.Rollback(table.Mark()) // the stage is read from the table again
		if got := table.Stage("s").Target(c.tick); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
		for key, value := range table.Changes() {
			if !Valid([]byte(key), value) {
				t.Errorf("%s: %q=%x is invalid", name, key, value)
			}
		}
	}
}

func TestSweepKeepsValuesUntilTheWatermark(t *testing.T) {
	base := mapBase{}
	table := NewTable(base, Usage{})
	s, key := table.Stage("s"), []byte("k")
	s.BeginHeld(100, false)
	s.Put(key, []byte("v"), 10)
	s.BeginHeld(200, false)
	if _, found := s.Get(key); found {
		t.Error("a record after the expiry sees the value")
	}
	now := s.Time()
	if _, found := s.Get(key); !found {
		t.Errorf("a call that has read stream time %d does not see the value", now)
	}
	s.Flush()
	table.Checkpointed()
	for _, c := range []struct{ watermark, kept int64 }{{109, 1}, {110, 0}} {
		s.Advance(c.watermark)
		if table.Sweep(10, defaultLimit); table.Usage().Expiring != c.kept {
			t.Errorf("at %d, %d values are kept", c.watermark, table.Usage().Expiring)
		}
	}
}

func TestClockGolden(t *testing.T) {
	for want, c := range map[string]clock{
		"8000000000000001":                                   {time: 1, seen: unknown},
		"80000000000000018000000000000003":                   {time: 1, seen: unknown, delay: 3},
		"8000000000000001800000000000000200":                 {time: 1, seen: 2},
		"80000000000000018000000000000002018000000000000003": {time: 1, seen: 2, shifted: true, delay: 3},
	} {
		stored, read := c.encode(), clock{seen: unknown}
		read.decode(stored)
		if hex.EncodeToString(stored) != want || read != c || !Valid([]byte(prefixOf("s", kindClock)), stored) {
			t.Errorf("%+v is stored as %x and read as %+v", c, stored, read)
		}
	}
}
