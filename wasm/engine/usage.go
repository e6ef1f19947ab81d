package engine

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"time"
)

// Usage is what the calls for one batch took so far. The zero value is ready to use.
type Usage struct {
	Fuel     int64         // of all calls, with those that failed and were repeated
	Took     time.Duration // likewise, without the wait for an instance
	Endless  int64         // of Fuel, what calls used that did not come to an end: see Limits
	Replaced int           // instances that were discarded because the module failed
	Trial    *Trial        // takes what the module says, in place of its log and its metrics; nil: it is no trial

	keeps   bool      // see Pool.Reserve
	kept    *instance // with its slot
	account Account   // of the context, once a reserved call has looked for it
}

// add counts a call. The extra fuel of a large record is not taken from the other records of its batch.
func (u *Usage) add(fuel, extra int64, took time.Duration, err error) {
	u.Fuel += fuel
	u.Took += took
	if err == nil {
		return
	}
	if errors.As(err, new(*GuestError)) {
		u.Replaced++
	}
	if IsOutOfFuel(err) {
		u.Endless += fuel - extra
	}
}

// Trial collects what modules do while they are tried out. Nothing of it reaches their logs and metrics.
type Trial struct {
	Outcome Outcome   // of all stages together
	Lines   []LogLine // with level, module and text alone
	Omitted int       // lines that were too many
	Metrics map[string]int64
	bytes   int // of Lines
}

func (t *Trial) line(l LogLine) {
	if len(t.Lines) == journalLines || t.bytes > journalBytes {
		t.Omitted++
		return
	}
	t.Lines, t.bytes = append(t.Lines, l), t.bytes+len(l.Text)
}

func (t *Trial) omit(lines int) { t.Omitted += lines }

func (t *Trial) add(name []byte, delta int64) {
	if t.Metrics == nil {
		t.Metrics = map[string]int64{}
	}
	if _, known := t.Metrics[string(name)]; known || len(t.Metrics) < maxGuestMetrics {
		t.Metrics[string(name)] += delta
	}
}

// audience takes what a module says and counts.
type audience interface {
	line(l LogLine)
	omit(lines int)
	add(name []byte, delta int64)
}

func (s *sandbox) line(l LogLine)               { s.log.line(l.Level, []byte(l.Text)) }
func (s *sandbox) omit(lines int)               { s.log.omit(lines) }
func (s *sandbox) add(name []byte, delta int64) { s.meters.add(name, delta) }

// notes are what a module says and counts during a call with a batch. A call that fails on several records is repeated with
// fewer. Notes are kept until it is known that it is not: so each is in the log, and counted, once.
type notes struct {
	hold    bool // lines too; those of a call that is not repeated are logged at once
	lines   []LogLine
	omitted int
	sums    []guestSum
}

type guestSum struct {
	name  []byte
	delta int64
}

func (n *notes) line(module string, level slog.Level, line []byte) {
	if len(n.lines) == logBurst { // the log would not take more either
		n.omitted++
		return
	}
	n.lines = append(n.lines, LogLine{Level: level, Module: module, Text: strings.ToValidUTF8(string(line), "\uFFFD")})
}

func (n *notes) add(name []byte, delta int64) {
	for i := range n.sums {
		if bytes.Equal(n.sums[i].name, name) {
			n.sums[i].delta += delta
			return
		}
	}
	if len(n.sums) < maxGuestMetrics && validMetric(name) {
		n.sums = append(n.sums, guestSum{bytes.Clone(name), delta})
	}
}

// pass gives the notes to an audience, or forgets them if that is nil. Names are kept for the next call.
func (n *notes) pass(to audience) {
	for i := range n.sums {
		if s := &n.sums[i]; s.delta != 0 {
			if to != nil {
				to.add(s.name, s.delta)
			}
			s.delta = 0
		}
	}
	if to != nil {
		for _, l := range n.lines {
			to.line(l)
		}
		to.omit(n.omitted)
	}
	clear(n.lines)
	n.hold, n.lines, n.omitted = false, n.lines[:0], 0
}

// settle is called behind every call with records of a batch; repeatable says that the caller repeats it if it has failed.
func (c *call) settle(repeatable bool, trial *Trial, err error) {
	switch {
	case err != nil && (repeatable || !errors.As(err, new(*GuestError))):
		c.notes.pass(nil) // it is repeated
	case trial != nil:
		c.notes.pass(trial)
	default:
		c.notes.pass(c.sandbox)
		c.sandbox.noteFailure(err)
	}
}
