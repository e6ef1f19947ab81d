package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/storage/partition"
)

// appendParallelism bounds the partitions of one response that are written at the same time.
const appendParallelism = 32

// fetcher copies the partitions that one broker of the source leads.
type fetcher struct {
	*copier
	id     int32
	broker kmsg.Requestor
	behind bool      // the last response did not have all committed records
	ahead  *transfer // for the next round; may be nil
	// maxBytes adapts fetches to a quota. Kafka never serves a fetch that exceeds the quota of a whole window.
	maxBytes int64
}

func (f *fetcher) run(ctx context.Context) {
	defer f.dropAhead()
	for ctx.Err() == nil {
		var ready, unopened []*cursor
		for _, cur := range f.assignedTo(f.id) {
			if cur.phase == opening {
				unopened = append(unopened, cur)
			} else {
				ready = append(ready, cur)
			}
		}
		if len(ready)+len(unopened) == 0 {
			return
		}
		if ready = append(ready, f.open(ctx, unopened)...); len(ready) > 0 {
			f.round(ctx, ready)
		}
	}
}

// each runs a step for cursors side by side. It returns those for which the step succeeded, and gives up the others.
func (f *fetcher) each(ctx context.Context, cursors []*cursor, step func(*cursor) error) []*cursor {
	var all errgroup.Group
	all.SetLimit(appendParallelism)
	for i, cur := range cursors {
		all.Go(func() error {
			if err := step(cur); err != nil {
				cursors[i] = nil
				f.fail(ctx, cur, err)
			}
			return nil
		})
	}
	_ = all.Wait() // errors are reported per partition
	return slices.DeleteFunc(cursors, func(cur *cursor) bool { return cur == nil })
}

// round stores one response. While the link catches up, the next one is transferred meanwhile.
func (f *fetcher) round(ctx context.Context, cursors []*cursor) {
	began, ends := time.Now(), make(map[*cursor]int64, len(cursors))
	for _, cur := range cursors {
		ends[cur] = cur.end
	}
	if f.ahead == nil || !maps.Equal(f.ahead.from, ends) { // the converter would take a later start for a gap
		f.dropAhead()
		f.ahead = f.startFetch(ctx, ends, f.reserve())
	}
	current := f.ahead
	f.ahead = nil
	responses, err := current.wait()
	if t, ok := errors.AsType[throttled](err); ok {
		current.release()
		f.maxBytes = max(current.size/2, minFetchBytes)
		sleep(ctx, t.wait)
		return
	}
	defer current.release()
	f.maxBytes = min(f.maxBytes+f.maxBytes/8, largeFetchBytes)
	now, received := time.Now(), false
	for _, cur := range cursors { // before the next fetch begins, so that only one measurement is ever under way
		if p := responses[cur.target]; p != nil && p.ErrorCode == 0 {
			f.Board.setSourceEnd(cur.Partition, p.HighWatermark, now)
			received = received || len(p.RecordBatches) > 0
		}
	}
	next, behind := nextOffsets(cursors, responses)
	if f.behind = behind; next != nil {
		if reserved := f.reserve(); reserved > 0 {
			f.ahead = f.startFetch(ctx, next, reserved)
		}
	}
	before, count := progress(cursors), len(cursors)
	cursors = f.each(ctx, cursors, func(cur *cursor) error {
		p := responses[cur.target]
		if p == nil {
			return cmp.Or(err, error(errOmitted))
		}
		return f.store(ctx, cur, p, now)
	})
	if len(cursors) < count {
		f.dropAhead() // a cursor may return at the same offset, after the source has changed
	} else if progress(cursors) == before && (received || now.Sub(began) < firstRetry) {
		sleep(ctx, firstRetry) // a source that responds at once and without anything new must not cause a busy loop
	}
}

// reserve returns the memory that it has taken for a large fetch; 0 if none is needed or free.
func (f *fetcher) reserve() int64 {
	if large := f.Fetches.Clip(f.maxBytes); f.behind && large > smallFetchBytes && f.Fetches.TryAcquire(large) {
		return large
	}
	return 0
}

func (f *fetcher) dropAhead() {
	if f.ahead != nil {
		f.ahead.release()
		f.ahead = nil
	}
}

// progress changes whenever a cursor advances.
func progress(cursors []*cursor) (sum int64) {
	for _, cur := range cursors {
		sum += cur.end + int64(cur.phase)
	}
	return sum
}

// store appends the response for one partition.
func (f *fetcher) store(ctx context.Context, cur *cursor, p *fetched, at time.Time) error {
	if err := refused("serve the partition", p.ErrorCode); err != nil {
		return err // open finds the reason of OFFSET_OUT_OF_RANGE
	}
	if err := f.followOriginal(ctx, cur.TopicID, p); err != nil {
		return err
	}
	cur.note.UnstoredFed = false
	c := newConverter(f.Unpack, p, cur.end, cur.note)
	defer c.release()
	if c.rested = cur.rested; cur.phase == probing {
		return f.compare(ctx, cur, c)
	}
	for {
		more, err := c.entry(ctx)
		if more {
			if err = f.schemas.require(ctx, c.ids, at); err == nil {
				err = f.append(ctx, cur, c.data, c.next, c.note)
			}
		}
		if err != nil {
			return err
		}
		if !more {
			break
		}
	}
	if err := f.trim(ctx, cur, p.LogStartOffset); err != nil {
		return err
	}
	if cur.end >= p.HighWatermark {
		f.Board.setCurrent(cur.Partition, at)
	}
	cur.rested = cur.rested && cur.end < p.LastStableOffset
	if len(p.RecordBatches) > 0 || cur.end >= p.LastStableOffset { // else the response was full before this partition
		f.succeed(cur)
	}
	return nil
}

// append writes an entry that spans the offsets from the cursor's end up to next.
func (f *fetcher) append(ctx context.Context, cur *cursor, data []byte, next int64, n note) error {
	if err := f.Local.MayCopy(ctx, cur.topic); err != nil {
		return err
	}
	admitted, done, err := f.Local.Admit(cur.topic)
	if err != nil {
		return err
	}
	defer done()
	n.At = time.Now().UnixMilli()
	e := partition.Copied{Data: data, From: cur.end, To: next, Note: n.String(), Guard: guards{stillCopied{f.Link, cur.Partition}, admitted}}
	if err := cur.Log.Append(ctx, e); err != nil {
		return err
	}
	cur.end, cur.note = next, n
	return nil
}

// guards refuses an append if one of them does.
type guards [2]partition.Guard

func (g guards) Check() error { return cmp.Or(g[0].Check(), g[1].Check()) }

// stillCopied refuses an append as soon as this broker knows of a stop or a promotion.
type stillCopied struct {
	link *Link
	Partition
}

func (s stillCopied) Check() error {
	_, err := s.link.topic(s.link.Local.Image(), s.TopicID)
	return err
}

// trim follows the log start offset of the source.
func (f *fetcher) trim(ctx context.Context, cur *cursor, sourceStart int64) error {
	start := cur.note.Begin
	if !f.Spec.KeepRecords {
		start = max(start, min(sourceStart, cur.end))
	}
	if bounds, _ := cur.Log.State(); start <= bounds.LogStart {
		return nil
	}
	if err := cmp.Or(f.Local.MayCopy(ctx, cur.topic), stillCopied{f.Link, cur.Partition}.Check()); err != nil {
		return err
	}
	return cur.Log.Trim(start)
}
