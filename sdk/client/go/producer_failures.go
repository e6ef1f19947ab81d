package client

import (
	"fmt"
	"sync"
)

// failureLog collects failed and rejected records that have no callback, so that Flush and Close report them.
type failureLog struct {
	mu      sync.Mutex
	current *failureCount
}

type failureCount struct {
	records int
	first   error
}

func (l *failureLog) add(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	count := l.currentLocked()
	if count.records++; count.first == nil {
		count.first = err
	}
}

func (l *failureLog) currentLocked() *failureCount {
	if l.current == nil {
		l.current = new(failureCount)
	}
	return l.current
}

// watch is called when a flush starts, and its result when the flush ends. Concurrent flushes get the same failures.
func (l *failureLog) watch() (result func() error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	count := l.currentLocked()
	return func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if count.records == 0 {
			return nil
		}
		if l.current == count {
			l.current = nil
		}
		return fmt.Errorf("%d records were not acknowledged; first error: %w", count.records, count.first)
	}
}
