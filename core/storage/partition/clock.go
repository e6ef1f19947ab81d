package partition

import (
	"cmp"
	"time"
)

// Producers are forgotten when they have been silent for long, and records given up when they are old. Both are
// measured by system clocks, which can be wrong: set by hand, reset with the machine, corrected by a day at once.
// So the clock is not believed at once when it moves on further than time is known to have passed:
//
//   - Between two entries no more than countedGap counts towards a producer's silence. What a clock has jumped
//     beyond that never counts. It is computed from the entries alone, so that all replicas agree.
//   - Retention goes by the clock that is furthest behind, of this broker's and those that stamped the entries, and moves it
//     on by the monotonic clock. What the system clock is ahead of that counts only after the broker has run for a while.
const (
	countedGap = time.Hour
	// A jump is doubted for a doubtShare-th of its length, at most for longestDoubt: else a clock that was
	// set right by years would stop retention for years.
	doubtShare   = 24
	longestDoubt = 24 * time.Hour
)

// jump is how far a clock has moved forward without a witness. The zero value is none.
type jump struct {
	by int64 // ms
	at int64 // ms, by the clock that tells how long it has been doubted
}

// doubted is the ms that do not count at the time now.
func (j jump) doubted(now int64) int64 {
	if now-j.at >= min(j.by/doubtShare, longestDoubt.Milliseconds()) {
		return 0
	}
	return j.by
}

// add notes a move of the clock by ms, while the clock that doubts are measured by went from before to after. What
// is still doubted of an earlier jump is doubted along with it; a move back takes of that.
func (j *jump) add(by, before, after int64) {
	switch limit := countedGap.Milliseconds(); {
	case by > limit:
		*j = jump{by: j.doubted(before) + by, at: after}
	case by < -limit:
		*j = jump{by: max(0, j.doubted(before)+by), at: after}
	}
}

// entryClock is the time by a partition's entries: it depends on them alone.
type entryClock struct {
	lastMs int64 // append time of the newest entry, ms since 1970, by its leader's clock
	passed int64 // ms that have passed between entries as far as they count, from the first one's append time on
	jump   jump  // between entries
}

// tick moves on to the next entry.
func (c *entryClock) tick(appendedAt time.Time) {
	ms := appendedAt.UnixMilli()
	switch {
	case appendedAt.IsZero(): // unknown
		return
	case c.lastMs == 0:
		c.passed = ms
	default:
		gap := ms - c.lastMs
		c.passed += min(max(gap, 0), countedGap.Milliseconds())
		c.jump.add(gap, c.lastMs, ms)
	}
	c.lastMs = ms
}

// undoubted is the append time of the newest entry without the jump that led to it, ms since 1970; 0 without entries.
func (c *entryClock) undoubted() int64 { return c.lastMs - c.jump.doubted(c.lastMs) }

// earliest is the lesser of two times, of which 0 is none.
func earliest(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// retentionClock is the time by which records grow old on this broker. Not safe for concurrent use.
type retentionClock struct {
	uptime func() time.Duration // monotonic
	wall   int64                // the system clock at the last reading, ms since 1970; 0 before the first
	up     int64                // uptime then, ms
	jump   jump                 // what the system clock is ahead; doubted by uptime
	// arrived is the earliest append time of the entries that came since the last reading, ms since 1970; 0 for none.
	arrived int64
}

// observe notes the append time of an entry that is new on this broker. For all that is known here it was appended just now.
func (c *retentionClock) observe(ms int64) { c.arrived = earliest(c.arrived, ms) }

// read is the present time without what is doubted; now is the system clock's.
func (c *retentionClock) read(now time.Time) time.Time {
	wall, up := now.UnixMilli(), c.uptime().Milliseconds()
	if c.wall == 0 {
		c.wall, c.up = wall, up
	}
	elapsed := up - c.up
	c.jump.add(wall-c.wall-elapsed, up, up)
	if ahead := wall - c.arrived - elapsed; c.arrived != 0 && ahead > countedGap.Milliseconds() {
		c.jump = jump{by: max(ahead, c.jump.doubted(up)), at: up}
	}
	c.wall, c.up, c.arrived = wall, up, 0
	return now.Add(-time.Duration(c.jump.doubted(up)) * time.Millisecond)
}
