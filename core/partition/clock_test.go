package partition

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

const day = 24 * time.Hour

// clocks are a system clock that can be set, and the monotonic one.
type clocks struct {
	wall time.Time
	up   time.Duration
}

func (c *clocks) pass(d time.Duration) { c.wall, c.up = c.wall.Add(d), c.up+d }
func (c *clocks) set(by time.Duration) { c.wall = c.wall.Add(by) }
func (c *clocks) uptime() time.Duration {
	return c.up
}

// TestClockStepForgetsNoProducer: producers that write are known whatever the clock does between two entries,
// also to a replica that begins with a snapshot; those that are silent are forgotten.
func TestClockStepForgetsNoProducer(t *testing.T) {
	for _, step := range []time.Duration{day, 7 * day, 50 * 365 * day, -day, -50 * 365 * day} {
		s, at, next := newState(), time.UnixMilli(1_700_000_000_000), int32(0)
		write := func(id int64) {
			t.Helper()
			if err := s.apply(batchOf(t, s.next, &record.Producer{ID: id, BaseSequence: next}, "x"), nil, at); err != nil {
				t.Fatal(err)
			}
		}
		write(1) // then silent
		for range 30 {
			write(2)
			write(3)
			at, next = at.Add(time.Minute), next+1
		}
		for range 3 {
			at = at.Add(step)
			write(2)
			var err error
			if s, err = decodeState(s.encode()); err != nil {
				t.Fatal(err)
			}
			next++
		}
		write(4)
		for id := int64(1); id <= 4; id++ {
			if s.producers[id] == nil {
				t.Errorf("producer %d is forgotten after a step of %v", id, step)
			}
		}
		for range 26 * 60 {
			at, next = at.Add(time.Minute), next+1
			write(2)
		}
		if len(s.producers) != 1 || s.producers[2] == nil {
			t.Errorf("step of %v, then silence of 26 h: %d producers are known, want number 2", step, len(s.producers))
		}
	}
}

// keptForAWeek is a partition with several sealed segments, whose records are kept for seven days by the clocks.
func keptForAWeek(t *testing.T) (*rig, *clocks, *Partition) {
	t.Helper()
	r := newRig(t, vfs.NewMem())
	c := &clocks{wall: time.Now()}
	r.uptime = c.uptime
	r.config.SegmentBytes, r.config.RetentionAge = 64<<10, 7*day
	p := r.open()
	for i := range 40 {
		appendValues(t, p, nil, fmt.Sprint(i)+strings.Repeat("x", 8<<10))
	}
	return r, c, p
}

// TestClockStepDropsNoSegments: a clock that was set forward beyond retention.ms, while the broker runs or while it
// does not, drops nothing before its time; time that the broker has run through does.
func TestClockStepDropsNoSegments(t *testing.T) {
	r, c, p := keptForAWeek(t)
	maintain := func(when string, dropped bool) {
		t.Helper()
		if err := p.Maintain(c.wall); err != nil {
			t.Fatal(err)
		}
		if at := p.Bounds().LogStart; at > 0 != dropped {
			t.Fatalf("%s the log begins at %d", when, at)
		}
	}
	restart := func() {
		r.close(p)
		c.up = 0
		p = r.open()
	}
	maintain("at first", false)
	c.set(10 * day)
	maintain("after a step", false)
	c.pass(time.Minute)
	maintain("after a step and a minute", false)
	for range 3 {
		restart()
		maintain("after a step and a restart", false)
		c.pass(time.Hour)
		maintain("an hour later", false)
	}
	c.set(-10 * day)
	maintain("when the clock is right again", false)
	restart()
	c.pass(6 * day)
	maintain("after 6 days", false)
	c.pass(2 * day)
	maintain("after 8 days", true)
	r.close(p)
}

// TestDowntimeCountsBeforeLong: what passed while no broker ran is not known to have passed, but it must not keep
// records for ever.
func TestDowntimeCountsBeforeLong(t *testing.T) {
	r, c, p := keptForAWeek(t)
	r.close(p)
	c.set(365 * day)
	p = r.open()
	defer r.close(p)
	for _, pass := range []time.Duration{0, 23 * time.Hour, time.Hour} {
		c.pass(pass)
		if at := p.Bounds().LogStart; at != 0 {
			t.Fatalf("the log begins at %d before it was a day open", at)
		}
		if err := p.Maintain(c.wall); err != nil {
			t.Fatal(err)
		}
	}
	if p.Bounds().LogStart == 0 {
		t.Error("a day after the start the year before still does not count")
	}
}

// TestRetentionClock holds for any history of passing time, entries, steps of the clock and restarts: a step does
// not count before its time, time that was witnessed counts at once, and after a day the clock is believed.
func TestRetentionClock(t *testing.T) {
	steps := []time.Duration{-3000 * day, -20 * day, -day, -2 * time.Hour, 0, time.Minute, 2 * time.Hour, day, 20 * day, 3000 * day}
	rapid.Check(t, func(t *rapid.T) {
		c := &clocks{wall: time.UnixMilli(1_700_000_000_000)}
		clock, entries := retentionClock{uptime: c.uptime}, entryClock{}
		entries.tick(c.wall)
		clock.read(c.wall, entries)
		quiet := func() { // a day without anything strange, and what may count besides
			for range 53 {
				c.pass(30 * time.Minute)
				entries.tick(c.wall)
				clock.read(c.wall, entries)
			}
		}
		for range rapid.IntRange(0, 5).Draw(t, "steps before") {
			c.set(rapid.SampledFrom(steps).Draw(t, "step"))
			c.pass(rapid.SampledFrom([]time.Duration{0, time.Minute, time.Hour, day}).Draw(t, "pass"))
			if rapid.Bool().Draw(t, "entry") {
				entries.tick(c.wall)
			}
			if rapid.Bool().Draw(t, "restart") {
				clock, c.up = retentionClock{uptime: c.uptime}, 0
			}
			clock.read(c.wall, entries)
		}
		quiet()
		if got := clock.read(c.wall, entries); !got.Equal(c.wall) {
			t.Fatalf("after a quiet day it is %v by the retention clock, %v by the system's", got, c.wall)
		}
		begin := c.wall
		step := rapid.SampledFrom([]time.Duration{2*countedGap + 1, day, 30 * day, 3000 * day}).Draw(t, "jump")
		doubt := min(step/doubtShare, longestDoubt)
		c.set(step)
		var passed time.Duration
		for passed < doubt-time.Second {
			if rapid.Bool().Draw(t, "an entry") {
				entries.tick(c.wall)
			}
			if rapid.IntRange(0, 3).Draw(t, "restarted") == 0 {
				clock, c.up = retentionClock{uptime: c.uptime}, 0
			}
			if got := clock.read(c.wall, entries).Sub(begin); got > passed+2*countedGap {
				t.Fatalf("%v after a jump of %v, %v have passed by the retention clock", passed, step, got)
			}
			if rapid.IntRange(0, 9).Draw(t, "back") == 0 {
				c.set(-2 * time.Hour)
			}
			d := rapid.SampledFrom([]time.Duration{time.Second, 10 * time.Minute, countedGap}).Draw(t, "time")
			d = max(time.Millisecond, min(d, doubt-time.Second-passed))
			passed += d
			c.pass(d)
		}
	})
}

// One leader's clock was a month behind, and the next one's is right; then that of a third is a month ahead.
func TestOneJumpDoesNotVouchForAnother(t *testing.T) {
	const month = 30 * 24 * time.Hour
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var entries entryClock
	entries.tick(now.Add(-month))
	entries.tick(now)
	c := retentionClock{uptime: func() time.Duration { return 0 }}
	if age := c.read(now.Add(month), entries).Sub(now.Add(-month)); age > 0 {
		t.Errorf("an entry of a moment ago is %v old", age)
	}
}
