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

// agingReplica is what a replica does with its clocks.
type agingReplica struct {
	clocks
	entries entryClock
	aging   retentionClock
}

func newAgingReplica() *agingReplica {
	r := &agingReplica{clocks: clocks{wall: time.UnixMilli(17_000_000_000_000)}}
	r.restart()
	return r
}

func (r *agingReplica) restart() {
	r.aging, r.up = retentionClock{uptime: r.uptime}, 0
	r.aging.observe(r.entries.undoubted())
}

func (r *agingReplica) apply(appendedAt time.Time) {
	r.entries.tick(appendedAt)
	r.aging.observe(r.entries.lastMs)
}

// TestRetentionClock holds for any history of steps of the clock, entries of leaders with other clocks, and restarts: on its
// first day a record ages at most doubtShare+1 times as fast as it should, and after a quiet day the clock is believed.
func TestRetentionClock(t *testing.T) {
	wrong := rapid.SampledFrom([]time.Duration{0, -3000 * day, -30 * day, -day, -3 * time.Hour, 3 * time.Hour, day, 30 * day, 3000 * day})
	rapid.Check(t, func(t *rapid.T) {
		r := newAgingReplica()
		now := r.wall
		type entry struct{ at, stamp time.Time }
		var entries []entry
		t.Repeat(map[string]func(*rapid.T){
			"step":    func(t *rapid.T) { r.wall = now.Add(wrong.Draw(t, "own clock")) },
			"restart": func(*rapid.T) { r.restart() },
			"entry": func(t *rapid.T) {
				e := entry{now, now.Add(wrong.Draw(t, "leader's clock"))}
				entries = append(entries, e)
				r.apply(e.stamp)
			},
			"maintain": func(t *rapid.T) {
				for range rapid.SampledFrom([]int{1, 10, 400}).Draw(t, "minutes") {
					now = now.Add(time.Minute)
					r.pass(time.Minute)
					aged := r.aging.read(r.wall)
					for _, e := range entries {
						if is, seems := now.Sub(e.at), aged.Sub(e.stamp); is < longestDoubt && seems > (doubtShare+1)*is+countedGap {
							t.Fatalf("a record of %v ago counts as %v old", is, seems)
						}
					}
				}
			},
		})
		r.aging.read(r.wall)
		r.pass(longestDoubt)
		if got := r.aging.read(r.wall); !got.Equal(r.wall) {
			t.Fatalf("after a quiet day it is %v by the retention clock, %v by the system's", got, r.wall)
		}
	})
}

// A broker that runs knows that the hours between two entries have passed.
func TestRareEntriesDoNotDelayRetention(t *testing.T) {
	r := newAgingReplica()
	for range 100 {
		r.apply(r.wall)
		if got := r.aging.read(r.wall); !got.Equal(r.wall) {
			t.Fatalf("after %v the retention clock is %v behind", r.up, r.wall.Sub(got))
		}
		r.pass(2 * time.Hour)
	}
}

// Records come from a leader whose clock is a month behind this broker's, which never makes a step.
func TestLeaderWithALateClock(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	c := &clocks{wall: time.Now().Add(30 * day)}
	r.uptime, r.config.RetentionAge = c.uptime, 7*day
	p := r.open()
	defer r.close(p)
	for range 3 {
		if err := p.Maintain(c.wall); err != nil || p.Bounds().LogStart != 0 {
			t.Fatalf("the log begins at %d: %v", p.Bounds().LogStart, err)
		}
		appendValues(t, p, nil, "x")
	}
}
