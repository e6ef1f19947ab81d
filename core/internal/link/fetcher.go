package link

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/partition"
)

const (
	// A fetcher that has caught up waits in small fetches. Large ones are charged to Options.Fetches.
	smallFetchBytes     = 1 << 20
	largeFetchBytes     = 8 << 20
	partitionFetchBytes = 4 << 20
	fetchWait           = 500 * time.Millisecond
	// appendParallelism bounds the partitions of one response that are written at the same time.
	appendParallelism = 32

	readCommitted = 1
)

// fetcher copies the partitions that one broker of the source leads.
type fetcher struct {
	*copier
	id     int32
	broker kmsg.Requestor
	behind bool // the last response did not have all committed records
}

type fetched = kmsg.FetchResponseTopicPartition

func (f *fetcher) run(ctx context.Context) {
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

// round fetches once, and stores the response.
func (f *fetcher) round(ctx context.Context, cursors []*cursor) {
	size := smallFetchBytes
	if large := f.Fetches.Clip(largeFetchBytes); f.behind && large > smallFetchBytes && f.Fetches.TryAcquire(large) {
		defer f.Fetches.Release(large)
		size = int(large)
	}
	began := time.Now()
	responses, err := f.fetch(ctx, cursors, size)
	now, received := time.Now(), false
	for _, p := range responses {
		received = received || len(p.RecordBatches) > 0
	}
	before := progress(cursors)
	count := len(cursors)
	cursors = f.each(ctx, cursors, func(cur *cursor) error {
		p := responses[cur.target]
		if p == nil {
			return cmp.Or(err, error(errOmitted))
		}
		return f.store(ctx, cur, p, now)
	})
	f.behind = slices.ContainsFunc(cursors, func(cur *cursor) bool { return cur.end < responses[cur.target].LastStableOffset })
	if len(cursors) == count && progress(cursors) == before && (received || now.Sub(began) < firstRetry) {
		sleep(ctx, firstRetry) // a source that responds at once and without anything new must not cause a busy loop
	}
}

// progress changes whenever a cursor advances.
func progress(cursors []*cursor) (sum int64) {
	for _, cur := range cursors {
		sum += cur.end + int64(cur.phase)
	}
	return sum
}

func (f *fetcher) fetch(ctx context.Context, cursors []*cursor, size int) (map[target]*fetched, error) {
	q := kmsg.NewPtrFetchRequest()
	q.MaxWaitMillis, q.MinBytes, q.MaxBytes, q.IsolationLevel = int32(fetchWait.Milliseconds()), 1, int32(size), readCommitted
	// The source fills its response in order, and exceeds the limits only for the first batch.
	rand.Shuffle(len(cursors), func(i, j int) { cursors[i], cursors[j] = cursors[j], cursors[i] })
	index, names := map[string]int{}, map[[16]byte]string{}
	for _, cur := range cursors {
		if _, has := index[cur.topic]; !has {
			index[cur.topic], names[cur.topicID] = len(q.Topics), cur.topic
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: cur.topic, TopicID: cur.topicID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = cur.number, cur.leader.epoch, cur.end, partitionFetchBytes
		if cur.phase == probing {
			p.FetchOffset, p.PartitionMaxBytes = cur.note.Last, smallFetchBytes/4
		}
		t := &q.Topics[index[cur.topic]]
		t.Partitions = append(t.Partitions, p)
	}
	response, err := ask[*kmsg.FetchResponse](ctx, f.broker, q)
	if err == nil {
		err = refused("serve a fetch", response.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	found := make(map[target]*fetched, len(cursors))
	for _, t := range response.Topics {
		for i := range t.Partitions {
			found[target{cmp.Or(t.Topic, names[t.TopicID]), t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	return found, nil
}

// store appends the response for one partition.
func (f *fetcher) store(ctx context.Context, cur *cursor, p *fetched, at time.Time) error {
	if err := refused("serve the partition", p.ErrorCode); err != nil {
		return err // open finds the reason of OFFSET_OUT_OF_RANGE
	}
	f.Board.setSourceEnd(cur.Partition, p.HighWatermark, at)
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
	n.At = time.Now().UnixMilli()
	e := partition.Copied{Data: data, From: cur.end, To: next, Note: n.String(), Guard: stillCopied{f.Link, cur.Partition}}
	if err := cur.Log.Append(ctx, e); err != nil {
		return err
	}
	cur.end, cur.note = next, n
	return nil
}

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
