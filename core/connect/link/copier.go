package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/task/backoff"
)

const (
	// assignEvery is how often the copier looks for changes of leadership, and for partitions to retry.
	assignEvery = 100 * time.Millisecond
	// The delay before a partition is retried doubles between these bounds.
	firstRetry, longestRetry = 100 * time.Millisecond, 5 * time.Second
	// reportAfter is how long errors that a leader election causes stay unreported.
	reportAfter = 3 * time.Second
)

// copier gives each partition that this broker leads to the fetcher for its leader at the source.
type copier struct {
	*Link
	running sync.WaitGroup

	// mu guards the maps, and the fields of cursors that say so.
	mu       sync.Mutex
	cursors  map[Led]*cursor
	fetchers map[int32]bool // by broker id at the source
}

// cursor copies one partition under one local leadership. The copier owns it while it is not assigned, and its fetcher
// otherwise.
type cursor struct {
	Led
	target
	confirmed bool // the metadata was refreshed during the leadership; see partition.Copier

	assigned bool      // under copier.mu
	retryAt  time.Time // under copier.mu
	retries  backoff.Backoff
	failing  time.Time // since when; zero after a success

	topicID [16]byte
	leader  leader
	phase   phase
	end     int64 // of the local log
	note    note
	rested  bool // see outlastsTombstones; false once it has caught up
	fresh   bool // the log had no note when it was opened
}

type phase int

const (
	opening phase = iota // the bounds of the source are not checked yet
	probing              // the last copied record is not compared yet
	copying
)

func newCopier(l *Link) *copier {
	return &copier{Link: l, cursors: map[Led]*cursor{}, fetchers: map[int32]bool{}}
}

func (c *copier) run(ctx context.Context) {
	defer c.Board.interruptAll() // after a short pause, a partition must not pass for one that has kept up
	defer c.running.Wait()
	for more := true; more; more = sleep(ctx, assignEvery) {
		if due := c.reconcile(); len(due) > 0 {
			c.assign(ctx, due)
		}
	}
}

// reconcile follows the local leaderships, and returns the cursors that wait for a fetcher.
func (c *copier) reconcile() (due []*cursor) {
	image, led := c.Local.Image(), c.Local.Led()
	c.mu.Lock()
	defer c.mu.Unlock()
	next := make(map[Led]*cursor, len(led))
	for _, l := range led {
		t, err := c.topic(image, l.TopicID)
		if err != nil {
			continue
		}
		cur := c.cursors[l]
		if cur == nil {
			cur = &cursor{Led: l, target: target{t.Name, l.Number}, retries: backoff.New(firstRetry, longestRetry)}
		}
		if next[l] = cur; !cur.assigned && time.Now().After(cur.retryAt) {
			due = append(due, cur)
		}
	}
	for l, cur := range c.cursors {
		if next[l] == nil {
			c.Board.setError(cur.Partition, cur.name(), nil)
			c.Board.interrupt(cur.Partition)
		}
	}
	c.cursors = next
	return due
}

func (cur *cursor) name() string { return fmt.Sprintf("%s/%d", cur.topic, cur.number) }

// topic returns a topic that the link may still fill.
func (l *Link) topic(image *metadata.Image, id metadata.TopicID) (*metadata.Topic, error) {
	t := image.TopicByID(id)
	if t == nil || t.Link == nil || t.Link.ID != l.ID || t.Link.Stopped != "" || t.Link.FailingBack() {
		return nil, errNotCopied
	}
	return t, nil
}

var errNotCopied = errcode.New(errcode.ConnectorStopped, "the topic was stopped, promoted or deleted")

// assign finds the leaders of partitions at the source.
func (c *copier) assign(ctx context.Context, due []*cursor) {
	var err error
	if slices.ContainsFunc(due, func(cur *cursor) bool { return !cur.confirmed }) {
		err = c.Local.Refresh(ctx)
	}
	names := map[string]bool{}
	for _, cur := range due {
		names[cur.topic], cur.confirmed = true, cur.confirmed || err == nil
	}
	var found *layout
	if err == nil {
		found, err = c.source.describe(ctx, slices.Collect(maps.Keys(names)))
	}
	for _, cur := range due {
		failure := err
		if failure == nil {
			failure = c.locate(found, cur)
		}
		if failure != nil {
			c.fail(ctx, cur, failure)
			continue
		}
		c.mu.Lock()
		cur.assigned = true
		if id := cur.leader.broker; !c.fetchers[id] {
			c.fetchers[id] = true
			f := &fetcher{copier: c, id: id, broker: c.source.client.broker(id), maxBytes: largeFetchBytes}
			c.running.Go(func() { f.run(ctx) })
		}
		c.mu.Unlock()
	}
}

func (c *copier) locate(found *layout, cur *cursor) error {
	t, err := c.topic(c.Local.Image(), cur.TopicID)
	if err != nil {
		return err
	}
	original, err := found.original(t)
	if err != nil {
		return err
	}
	if int(cur.number) >= len(original.leaders) || original.leaders[cur.number].broker < 0 {
		return refused("serve the partition", kerr.LeaderNotAvailable.Code)
	}
	cur.topicID, cur.leader, cur.phase = original.id, original.leaders[cur.number], opening
	return nil
}

// assignedTo returns the cursors of a fetcher. If there are none, the fetcher must end.
func (c *copier) assignedTo(broker int32) (cursors []*cursor) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cur := range c.cursors {
		if cur.assigned && cur.leader.broker == broker {
			cursors = append(cursors, cur)
		}
	}
	if len(cursors) == 0 {
		delete(c.fetchers, broker)
	}
	return cursors
}

// fail reports an error, and returns the cursor to the copier. The caller must not use it afterward.
func (c *copier) fail(ctx context.Context, cur *cursor, err error) {
	if ctx.Err() != nil {
		return
	}
	if d, ok := errors.AsType[*divergence](err); ok {
		err = errors.Join(err, c.stop(ctx, cur.TopicID, cur.topic, d))
	}
	c.Board.interrupt(cur.Partition)
	if cur.failing.IsZero() {
		cur.failing = time.Now()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cursors[cur.Led] == cur && (!transient(err) || time.Since(cur.failing) > reportAfter) {
		c.Board.setError(cur.Partition, cur.name(), err)
	}
	cur.assigned, cur.retryAt = false, time.Now().Add(cur.retries.Next())
}

func (l *Link) stop(ctx context.Context, id metadata.TopicID, name string, d *divergence) error {
	l.Logger.Error("a linked topic is no longer copied", "topic", name, "reason", l.Secrets.Scrub(d.reason))
	return l.Local.StopTopic(ctx, id, l.Secrets.Scrub(d.reason))
}

// transient reports whether an error is expected while leadership or metadata changes, here or at the source.
func transient(err error) bool {
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known.Retriable || known == kerr.OffsetOutOfRange || known == kerr.FencedLeaderEpoch
	}
	return errcode.Is(err, errcode.NotLeaderOrFollower) || errcode.Is(err, errcode.ConnectorStopped)
}

// succeed clears the error of a cursor that has made progress, or has nothing to copy.
func (c *copier) succeed(cur *cursor) {
	if !cur.failing.IsZero() {
		cur.failing = time.Time{}
		cur.retries.Reset()
		c.Board.setError(cur.Partition, cur.name(), nil)
	}
}
