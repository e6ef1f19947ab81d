package access

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// A topic counts as one of a principal's for keepWritten after its last write there, measured by its other writes.
	keepWritten = time.Minute
	// maxWritten bounds the topics that are remembered of one principal.
	maxWritten = 1024
	// forgetWriter is how long a principal without writes is remembered.
	forgetWriter = time.Hour
)

// writtenTopics remembers where principals with a quota write. A quota delays a request before its topics are read. The
// zero value is ready, and safe for concurrent use.
type writtenTopics struct {
	mu          sync.Mutex // guards byPrincipal
	byPrincipal map[string]map[string]time.Time
}

func (w *writtenTopics) note(principal, topic string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byPrincipal == nil {
		w.byPrincipal = map[string]map[string]time.Time{}
	}
	topics := w.byPrincipal[principal]
	if topics == nil {
		topics = map[string]time.Time{}
		w.byPrincipal[principal] = topics
	}
	if _, known := topics[topic]; known || len(topics) < maxWritten {
		topics[topic] = time.Now()
	}
}

func (w *writtenTopics) of(principal string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.byPrincipal[principal]))
}

func (w *writtenTopics) sweep() {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.byPrincipal, func(_ string, topics map[string]time.Time) bool {
		last := slices.MaxFunc(slices.Collect(maps.Values(topics)), time.Time.Compare)
		maps.DeleteFunc(topics, func(_ string, at time.Time) bool { return last.Sub(at) > keepWritten })
		return time.Since(last) > forgetWriter
	})
}
