package link

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

const (
	// lanesLast is how long an answer shows that the writers of an original are quiet.
	lanesLast = 3 * time.Second
	// A source that has not understood the question is asked again after plainLasts, because it can be upgraded.
	plainLasts = 10 * time.Second
	// lanesWait is how long a caller waits for a new answer. It then takes the previous one.
	lanesWait = 20 * time.Millisecond
	// forgetLanes is how long an answer that nobody asks for is kept.
	forgetLanes = 10 * time.Minute
)

// Lanes keeps the event time that the writers of a link's originals have reached. It outlives runs, and never lets a caller
// wait for a slow source. The zero value is ready, and safe for concurrent use.
type Lanes struct {
	mu      sync.Mutex // guards the fields below, and those of the entries
	entries map[lanesKey]*lanesEntry
	refresh func(lanesKey, *lanesEntry) // nil unless the link runs
}

type lanesKey struct {
	topic   metadata.TopicID
	timeout time.Duration
}

type lanesEntry struct {
	lanes          map[int32]linkquery.Lane // empty for a source that has no answer; nil before the first response
	askedAt        time.Time                // for lanes
	usedAt, failed time.Time
	done           chan struct{} // closed at the end of the running request; nil if there is none
}

// Get returns the latest lanes of a topic's original, by partition. They are empty if the source reports none, and nil if
// it has not responded yet.
func (ls *Lanes) Get(topic metadata.TopicID, idleTimeout time.Duration) map[int32]linkquery.Lane {
	e, done := ls.request(lanesKey{topic, idleTimeout})
	if done != nil {
		select {
		case <-done:
		case <-time.After(lanesWait):
		}
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	lanes := maps.Clone(e.lanes)
	if time.Since(e.askedAt) > lanesLast {
		for number, l := range lanes {
			l.Quiet, l.Stalled = 0, true
			lanes[number] = l
		}
	}
	return lanes
}

func (ls *Lanes) request(key lanesKey) (_ *lanesEntry, done <-chan struct{}) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	e := ls.entries[key]
	if e == nil {
		if ls.entries == nil {
			ls.entries = map[lanesKey]*lanesEntry{}
		}
		maps.DeleteFunc(ls.entries, func(_ lanesKey, e *lanesEntry) bool { return time.Since(e.usedAt) > forgetLanes })
		e = &lanesEntry{}
		ls.entries[key] = e
	}
	e.usedAt = time.Now()
	plain := e.lanes != nil && len(e.lanes) == 0 && time.Since(e.askedAt) < plainLasts
	if e.done != nil || ls.refresh == nil || plain || time.Since(e.failed) < firstRetry {
		return e, nil
	}
	e.done = make(chan struct{})
	ls.refresh(key, e)
	return e, e.done
}

// serveLanes asks the source on behalf of the callers of Lanes.Get, until ctx ends.
func (l *Link) serveLanes(ctx context.Context) {
	ls := &l.Board.Lanes
	var requests sync.WaitGroup
	defer requests.Wait()
	set := func(refresh func(lanesKey, *lanesEntry)) {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		ls.refresh = refresh
	}
	defer set(nil)
	set(func(key lanesKey, e *lanesEntry) {
		requests.Go(func() {
			began := time.Now()
			lanes, err := l.askLanes(ctx, key)
			ls.mu.Lock()
			defer ls.mu.Unlock()
			if e.failed = time.Now(); err == nil {
				e.lanes, e.askedAt, e.failed = lanes, began, time.Time{}
			}
			close(e.done)
			e.done = nil
		})
	})
	<-ctx.Done()
}

func (l *Link) askLanes(ctx context.Context, key lanesKey) (map[int32]linkquery.Lane, error) {
	t, err := l.topic(l.Local.Image(), key.topic)
	if err != nil {
		return nil, err
	}
	results, err := l.query(ctx, []*metadata.Topic{t}, &linkquery.Question{IdleTimeout: key.timeout})
	if err != nil {
		return nil, err
	}
	r, lanes := results[t.Name], map[int32]linkquery.Lane{}
	if r.partial {
		return lanes, nil
	}
	for _, a := range r.answers {
		for _, lane := range a.Lanes {
			if lane.Partition >= 0 && int(lane.Partition) < len(r.ends) {
				lanes[lane.Partition] = lane
			}
		}
	}
	if len(lanes) == 0 {
		return nil, errOmitted
	}
	return lanes, nil
}
