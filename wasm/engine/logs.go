package engine

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	logBurst     = 50 // lines at once
	logPerSecond = 10 // lines afterwards
)

// guestLog takes what a stage's module says to its journal and to the broker's log, limited in rate: a module that logs
// every record must not fill the broker's disk, nor hide what others say.
type guestLog struct {
	label    string
	topic    string
	write    bool
	tables   string
	logger   *slog.Logger
	journals *journals
	now      func() time.Time
	off      bool // it takes no line

	// mu covers the fields below. It is not held while a line is logged.
	mu         sync.Mutex
	tokens     float64
	last       time.Time
	suppressed int
}

func newGuestLog(label string, e *Engine) *guestLog {
	return &guestLog{
		label: label, logger: e.opts.Logger.With(slog.String("module", label)), journals: &e.journals,
		now: e.opts.Now, tokens: logBurst, last: e.opts.Now(),
	}
}

// line logs what the module said.
func (g *guestLog) line(level slog.Level, line []byte) {
	l, ok := g.note(level, line)
	if !ok || !g.logger.Enabled(context.Background(), level) {
		return
	}
	attrs := []slog.Attr{slog.String("line", l.Text)}
	if l.Suppressed > 0 {
		attrs = append(attrs, slog.Int("suppressed_before", l.Suppressed))
	}
	g.logger.LogAttrs(context.Background(), level, "module log line", attrs...)
}

// note puts a line into the journal; false when there are too many, or the log is off.
func (g *guestLog) note(level slog.Level, line []byte) (l LogLine, ok bool) {
	now := g.now()
	suppressed, ok := g.take(now, level)
	if !ok || g.off {
		return l, false
	}
	l = LogLine{
		Time: now, Level: level, Module: g.label, Topic: g.topic, Write: g.write, Tables: g.tables,
		Text: strings.ToValidUTF8(string(line), "\uFFFD"), Suppressed: suppressed,
	}
	g.journals.add(l)
	return l, true
}

// omit counts lines that were not even given to the log.
func (g *guestLog) omit(lines int) {
	if lines == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.suppressed += lines
}

// take spends a token; suppressed is how many lines were dropped since the last one that was taken. Debug lines leave half
// of the tokens to the others.
func (g *guestLog) take(now time.Time, level slog.Level) (suppressed int, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tokens = min(logBurst, g.tokens+now.Sub(g.last).Seconds()*logPerSecond)
	g.last = now
	least := 1.0
	if level < slog.LevelInfo {
		least = logBurst / 2
	}
	if g.tokens < least {
		g.suppressed++
		return 0, false
	}
	g.tokens--
	suppressed, g.suppressed = g.suppressed, 0
	return suppressed, true
}

// lineSplit calls line with the whole lines of what is written, cut at maxLogLine bytes.
type lineSplit struct {
	line    func([]byte)
	pending []byte
}

func (l *lineSplit) write(b []byte) {
	for len(b) > 0 {
		part, rest, whole := bytes.Cut(b, []byte{'\n'})
		room := maxLogLine - len(l.pending)
		l.pending = append(l.pending, part[:min(len(part), room)]...)
		if whole {
			l.line(l.pending)
			l.pending = l.pending[:0]
		}
		b = rest
	}
}

const maxGuestMetrics = 64

// guestMetrics are the counters of one pool's module.
type guestMetrics struct {
	observer Observer
	label    string

	// mu covers names. It is not held while the observer is called.
	mu    sync.Mutex
	names map[string]string
}

func (g *guestMetrics) add(name []byte, delta int64) {
	g.mu.Lock()
	known, ok := g.names[string(name)]
	if !ok && len(g.names) < maxGuestMetrics && validMetric(name) {
		if g.names == nil {
			g.names = map[string]string{}
		}
		known, ok = string(name), true
		g.names[known] = known
	}
	g.mu.Unlock()
	if ok {
		g.observer.GuestMetric(g.label, known, delta)
	}
}

func validMetric(name []byte) bool {
	if len(name) == 0 || len(name) > 64 || name[0] < 'a' || name[0] > 'z' {
		return false
	}
	for _, c := range name {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '_' {
			return false
		}
	}
	return true
}
