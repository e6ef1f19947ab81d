package lookup

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

const (
	// fillerSlack is how long a write pipeline or view may miss a row that is on its way through the table's fillers.
	fillerSlack = time.Second
	// abandonAfter is how long a pass continues without anybody asking for its result.
	abandonAfter = 30 * time.Second
)

// errFillerBehind names no filler, because producers and consumers receive it.
var errFillerBehind = errors.New("a derivation or link that fills it is paused or behind; the table's description names it")

// catchUp runs passes over the fillers of a table on behalf of one reader, so that the reader's tasks and requests share
// them. Its times count from Manager.epoch.
type catchUp struct {
	table   *table
	reader  flow.Node
	written map[metadata.TopicID]bool // of the running pass
	remote  *remoteWaiter             // nil unless the reader is in another cluster

	planned    atomic.Pointer[fillerPlan]
	completeAt atomic.Int64 // when the last finished pass began; 0 for none

	mu       sync.Mutex    // guards the fields below
	wanted   time.Duration // passes continue until completeAt has reached it
	askedAt  time.Duration
	began    time.Duration // of the running pass
	finished chan struct{} // closed at the end of the running pass; nil if there is none
	holder   holder
}

func (t *table) catchUpFor(reader flow.Node) *catchUp {
	c, known := t.catchUps.Load(reader)
	if !known {
		c, _ = t.catchUps.LoadOrStore(reader, &catchUp{table: t, reader: reader, written: map[metadata.TopicID]bool{}})
	}
	return c.(*catchUp)
}

func (c *catchUp) now() time.Duration { return time.Since(c.table.epoch) }

func (c *catchUp) plan() *fillerPlan {
	t, p := c.table, c.planned.Load()
	if image := t.Image(); p == nil || p.image != image {
		p = planFillers(image, t.name, c.reader, t.routes.of(t.lifetime, image))
		c.planned.Store(p)
	}
	return p
}

func (c *catchUp) covers(since time.Duration) bool {
	at := time.Duration(c.completeAt.Load())
	return at > 0 && at >= since
}

// request makes sure that a pass begins at or after since. It returns the end and the start of the running pass, or nil if
// none is needed.
func (c *catchUp) request(since time.Duration) (finished <-chan struct{}, began time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.covers(since) {
		return nil, 0
	}
	c.wanted, c.askedAt = max(c.wanted, since), c.now()
	if c.finished == nil {
		c.began, c.finished, c.holder = c.askedAt, make(chan struct{}), holder{}
		c.table.spawn(c.run)
	}
	return c.finished, c.began
}

func (c *catchUp) run() {
	t, derives := c.table, c.reader.Kind == flow.Derivation
	pass := fillerPass{Manager: t.Manager, plan: c.plan, open: derives, hold: c.hold, written: c.written, reader: c.reader, remote: c.remote}
	for more := true; more; {
		if len(c.plan().copied) > 0 {
			pause(t.lifetime, time.Duration(c.completeAt.Load())+linkSpacing-c.now())
		}
		began := c.now()
		// A derivation synchronizes the copy itself, before each range of records.
		done := pass.run(t.lifetime) && (derives || c.remote != nil || t.sync(t.lifetime, false) == nil)
		if done {
			c.completeAt.Store(int64(began))
		} else {
			pause(t.lifetime, retryAfter)
		}
		more = c.finish(done)
	}
}

// finish ends a pass, and reports whether another one must follow.
func (c *catchUp) finish(done bool) (more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.table.lifetime.Err() != nil { // the waiters time out
		return false
	}
	close(c.finished)
	c.began, c.finished, c.holder = c.now(), nil, holder{}
	if more = done && !c.covers(c.wanted); more {
		c.finished = make(chan struct{})
	}
	return more
}

func (c *catchUp) hold(h holder) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holder = h
	return c.now()-c.askedAt < abandonAfter
}

// delay describes the wait of the running pass, unless it is short enough to be normal.
func (c *catchUp) delay() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holder.name == "" || !c.holder.stuck && c.now()-c.began < maxWait {
		return ""
	}
	return c.holder.describe(c.table.name)
}

// await reports whether a pass that began at or after since has finished. It gives up at the deadline that it computes
// from the start of the running pass.
func (c *catchUp) await(ctx context.Context, since time.Duration, deadline func(began time.Duration) time.Duration) bool {
	for {
		finished, began := c.request(since)
		if finished == nil {
			return true
		}
		timer := time.NewTimer(deadline(began) - c.now())
		select {
		case <-finished:
			timer.Stop()
		case <-timer.C:
			return c.covers(since)
		case <-ctx.Done():
			timer.Stop()
			return false
		}
	}
}

// recent reports whether a write pipeline or view can read the table without waiting. It starts the next pass early, so
// that steady requests never wait. There is no slack for a paused filler, which is known not to deliver.
func (c *catchUp) recent() bool {
	plan, now := c.plan(), c.now()
	switch {
	case plan.empty():
		return true
	case plan.paused:
		return false
	case !c.covers(now - fillerSlack/2):
		c.request(now - fillerSlack/2)
	}
	return c.covers(now - fillerSlack)
}

// admit waits until a write pipeline or view can read the table. strict allows no slack.
func (c *catchUp) admit(ctx context.Context, strict bool) error {
	plan, now := c.plan(), c.now()
	if plan.empty() || !strict && c.recent() {
		return nil
	}
	since := now - fillerSlack
	if strict || plan.paused {
		since = now
	}
	if c.await(ctx, since, func(began time.Duration) time.Duration { return min(began, now) + maxWait }) {
		return nil
	}
	return unavailable(c.table.name, errFillerBehind).With("state", "stale")
}
