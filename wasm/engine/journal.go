package engine

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	journalLines = 1000
	journalBytes = 256 << 10 // of all lines of a journal together
	allJournals  = 32 << 20  // of all lines of all journals; then each has an equal share
	lineBytes    = 128       // of a line, beside its text
)

// LogLine is a line that a module logged, wrote to standard output or standard error, or that says why it failed.
type LogLine struct {
	Number     int64 // grows from line to line, through restarts too
	Time       time.Time
	Level      slog.Level
	Module     string // label of the pool: name@version
	Topic      string // whose records the instance processes; empty if unknown
	Write      bool   // the instance belongs to the topic's write pipeline
	Tables     string // the lookup tables whose rows the instance may have seen, separated by spaces
	Text       string
	Suppressed int // lines before this one that were over the limit of the rate, and are lost
}

// journals keep the last lines of every module, by name: what all its versions and stages said.
type journals struct {
	// mu covers the map and the journals in it.
	mu     sync.Mutex
	byName map[string]*journal
	bytes  int // of all of them
}

type journal struct {
	lines []LogLine
	bytes int           // what the lines take
	last  int64         // number of the last line
	added chan struct{} // closed, and replaced, when there are more
}

func newJournal() *journal { return &journal{added: make(chan struct{})} }

func (j *journals) of(name string) *journal {
	if j.byName == nil {
		j.byName = map[string]*journal{}
	}
	if j.byName[name] == nil {
		j.byName[name] = newJournal()
	}
	return j.byName[name]
}

func (j *journals) add(l LogLine) {
	name, _, stored := strings.Cut(l.Module, "@")
	if !stored {
		return // it is only being tried out, and has no name
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	one := j.of(name)
	// The time as the number: after a restart, lines come after those that a reader has seen.
	one.last = max(one.last+1, l.Time.UnixMicro())
	l.Number = one.last
	one.lines, one.bytes = append(one.lines, l), one.bytes+l.size()
	j.bytes += l.size()
	j.trim(one, journalBytes)
	if j.bytes > allJournals {
		for _, each := range j.byName {
			j.trim(each, allJournals/2/len(j.byName))
		}
	}
	close(one.added)
	one.added = make(chan struct{})
}

// size is what a line takes, about.
func (l *LogLine) size() int { return lineBytes + len(l.Text) }

// trim drops the oldest lines of a journal until it has no more than most bytes.
func (j *journals) trim(one *journal, most int) {
	drop := 0
	for len(one.lines)-drop > journalLines || one.bytes > most {
		size := one.lines[drop].size()
		one.bytes, j.bytes = one.bytes-size, j.bytes-size
		drop++
	}
	if 2*drop > len(one.lines) {
		one.lines = slices.Clone(one.lines[drop:]) // what is left is in need of less
		return
	}
	clear(one.lines[:drop])
	one.lines = one.lines[drop:]
}

// Logs returns the lines of a module after the one with a number, oldest first; 0 for all that are kept. While there are
// none it waits until ctx ends or the module is deleted, and then returns none.
func (e *Engine) Logs(ctx context.Context, name string, after int64) []LogLine {
	e.journals.mu.Lock()
	defer e.journals.mu.Unlock()
	for one := e.journals.of(name); e.journals.byName[name] == one; {
		for i := range one.lines {
			if one.lines[i].Number > after {
				return slices.Clone(one.lines[i:])
			}
		}
		added := one.added
		e.journals.mu.Unlock()
		select {
		case <-added:
		case <-ctx.Done():
		}
		e.journals.mu.Lock()
		if ctx.Err() != nil {
			return nil
		}
	}
	return nil
}

// ForgetLogs gives back what a module said that was deleted.
func (e *Engine) ForgetLogs(name string) {
	e.journals.mu.Lock()
	defer e.journals.mu.Unlock()
	if one := e.journals.byName[name]; one != nil {
		close(one.added)
		e.journals.bytes -= one.bytes
		delete(e.journals.byName, name)
	}
}
