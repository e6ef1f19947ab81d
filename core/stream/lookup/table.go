package lookup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
)

const (
	// maxAge is how long a copy is used without proof that it is current. It outlasts an election.
	maxAge = 5 * time.Second
	// maxWait is how long a run waits for a copy. Runs fail at once when the copy has been unusable for that long, so
	// that their waits neither add up within a request nor hold memory.
	maxWait = 5 * time.Second
	// syncParallelism bounds the partitions whose ends are requested at the same time.
	syncParallelism = 16
)

// table is this broker's copy of a topic. It outlives the rows, which its follower may rebuild.
type table struct {
	*Manager
	name string
	id   metadata.TopicID

	lifetime context.Context
	stop     context.CancelFunc
	catchUps sync.Map // *catchUp by flow.Node

	status       atomic.Pointer[status]
	usedAt       atomic.Int64 // time since Manager.epoch
	hits, misses atomic.Int64
}

// status is the immutable state of a copy after a round of its follower.
type status struct {
	rows      *rows // nil after a failure
	usage     usage
	version   uint64 // grows when a row may have changed
	starts    logStarts
	offsets   []int64 // next to read, by partition
	lag       int64
	began     time.Time     // when rows was empty
	currentAt time.Time     // the copy has the records that were committed before; zero while it loads
	err       error         // of the last round, or why there are no rows
	replaced  chan struct{} // closed when there is a newer status
}

func (t *table) publish(s *status) {
	s.replaced = make(chan struct{})
	if old := t.status.Swap(s); old != nil {
		close(old.replaced)
	}
}

// overQuota is the error of a copy that has too many bytes.
type overQuota struct{ limit int64 }

func (e overQuota) Error() string {
	return fmt.Sprintf("its keys and values exceed the limit of %d bytes; raise the broker's --max-table-bytes, or delete rows", e.limit)
}

// state classifies a status. Unless the copy is ready, it also returns until when waiting is worthwhile, and why.
func (t *table) state(s *status, now time.Time) (_ api.TableState, patience time.Time, why error) {
	switch {
	case errors.As(s.err, new(overQuota)):
		return api.TableOverQuota, now, s.err
	case s.rows == nil && s.err != nil:
		return api.TableFailed, now, s.err
	case s.currentAt.IsZero():
		return api.TableLoading, s.began.Add(maxWait), withCause(fmt.Sprintf("it is loading, with %d offsets to go", s.lag), s.err)
	case s.usage.bytes > t.MaxBytes:
		return api.TableOverQuota, now, overQuota{t.MaxBytes}
	case now.Sub(s.currentAt) > maxAge:
		text := fmt.Sprintf("this broker's copy was last current %v ago", now.Sub(s.currentAt).Round(time.Second))
		return api.TableStale, s.currentAt.Add(maxAge + maxWait), withCause(text, s.err)
	}
	return api.TableReady, now, nil
}

func withCause(text string, cause error) error {
	if cause == nil {
		return errors.New(text)
	}
	return fmt.Errorf("%s: %w", text, cause)
}

// unavailable keeps only the text of why, whose code would be taken for that of the request's own topic.
func unavailable(name string, why error) *errcode.Error {
	return errcode.New(errcode.TableUnavailable, "table %q is unavailable: %s", name, why.Error()).
		With("table", name).With("retry_after_ms", 1000)
}

// await returns a ready status that has reached the offsets in ends.
func (t *table) await(ctx context.Context, ends []int64) (*status, error) {
	began := time.Now()
	for now := began; ; now = time.Now() {
		s := t.status.Load()
		state, patience, why := t.state(s, now)
		if why == nil && reaches(s.offsets, ends) {
			return s, nil
		}
		if limit := began.Add(maxWait); why == nil || limit.Before(patience) {
			patience = limit
		}
		if !now.Before(patience) || ctx.Err() != nil {
			why = cmp.Or(why, withCause("this broker's copy is catching up, or waits for an open transaction", s.err))
			return nil, unavailable(t.name, why).With("state", string(state))
		}
		timer := time.NewTimer(patience.Sub(now))
		select {
		case <-s.replaced:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// reaches reports whether no partition is before its end. A missing partition is at offset 0.
func reaches(offsets, ends []int64) bool {
	for number, end := range ends {
		if end > 0 && (number >= len(offsets) || offsets[number] < end) {
			return false
		}
	}
	return true
}

// sync waits until the copy has the records that are committed now. With open, it also waits for the transactions
// that are open now.
func (t *table) sync(ctx context.Context, open bool) error {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	if _, err := t.await(ctx, nil); err != nil {
		return err
	}
	topic := t.topic()
	if topic == nil {
		return unavailable(t.name, errDeleted)
	}
	ends, err := t.ends(ctx, topic, open)
	if err != nil {
		return unavailable(t.name, withCause("its end is unknown", err))
	}
	_, err = t.await(ctx, ends)
	return err
}

var errDeleted = errors.New("its topic was deleted")

// topic returns nil if the topic was deleted.
func (t *table) topic() *metadata.Topic {
	if topic := t.Image().Topic(t.name); topic != nil && topic.ID == t.id {
		return topic
	}
	return nil
}

func (t *table) describe() api.TableCopy {
	s := t.status.Load()
	state, _, why := t.state(s, time.Now())
	c := api.TableCopy{
		State: state, Keys: s.usage.rows, Bytes: s.usage.bytes, MaxBytes: t.MaxBytes, Lag: s.lag,
		Hits: t.hits.Load(), Misses: t.misses.Load(), Conflicts: s.usage.conflicts,
	}
	if why != nil && (state != api.TableLoading || s.err != nil) {
		c.Error = why.Error()
	}
	for reader, waits := range t.catchUps.Range {
		if why == nil && reader.(flow.Node).Kind != flow.Derivation { // a derivation reports its own wait
			if delay := waits.(*catchUp).delay(); delay != "" {
				c.State, c.Error = api.TableStale, delay
			}
		}
	}
	return c
}
