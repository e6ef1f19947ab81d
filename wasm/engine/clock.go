package engine

import "time"

// maxClockMillis, in the year 2109, keeps the nanoseconds of a monotonicClock from overflowing.
const maxClockMillis = 1 << 42

// monotonicClock follows the timestamps of an instance's batches, so that it agrees with the module's real-time clock.
// It never reads the machine's clock after the start: modules cannot measure each other.
type monotonicClock struct {
	origin  int64 // Unix milliseconds
	begun   bool  // a batch has been seen
	elapsed int64 // nanoseconds
}

func newMonotonicClock(unixMilli int64) monotonicClock { return monotonicClock{origin: unixMilli} }

// follow advances the clock to a batch. If the first batch precedes the instance's start, as in a replay, time counts
// from that batch.
func (m *monotonicClock) follow(unixMilli int64) {
	unixMilli = min(max(unixMilli, 0), maxClockMillis)
	if !m.begun {
		m.origin, m.begun = min(m.origin, unixMilli), true
	}
	m.elapsed = max(m.elapsed, (unixMilli-m.origin)*int64(time.Millisecond))
}

// read also advances the clock, because language runtimes wait for that.
func (m *monotonicClock) read() int64 {
	m.elapsed += int64(time.Microsecond)
	return m.elapsed
}
