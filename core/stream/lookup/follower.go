package lookup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// pollWait is the longest wait of a fetch. Records end it at once; purges and added partitions do not.
	pollWait = 250 * time.Millisecond
	// roundTimeout ends a round that waits for a broker or the schema registry.
	roundTimeout = 10 * time.Second
	// flushBytes bounds the pending changes of a copy.
	flushBytes = 1 << 20
	// sweepEvery is the interval between the sweeps that remove expired tombstones from a copy.
	sweepEvery = 10 * time.Minute

	retryAfter      = 100 * time.Millisecond // a round that failed
	reloadAfter     = 2 * time.Second        // a copy that failed
	reloadOverQuota = time.Minute
)

// errReload marks a copy that is intact but may differ from the log. It is rebuilt at once.
var errReload = errors.New("it is being loaded again")

// follower is the only writer of one copy.
type follower struct {
	*table
	rows       *rows
	partitions []position
	began      time.Time
	currentAt  time.Time
	version    uint64
	unpacker   record.Unpacker
	// inspects is set if the copy is for an inspection. It selects the records, which are stored without their values.
	inspects func(key []byte, v *version) (bool, error)

	sweptAt   time.Time
	purged    bool   // a log start offset has moved since the last sweep began
	sweepFrom string // the next stored key of the running sweep; empty if there is none
}

// position is the progress in one partition.
type position struct {
	next, end int64
	epoch     int32 // of the leader that the last records came from; 0 if unknown
	// reached is the newest bounds whose end the copy has read, and goal the next ones. A copy that never reaches the end
	// of a busy partition still reaches its goals.
	reached, goal bounds
}

// bounds are the offsets of a partition at a time. The start applies only once the copy has reached the end, because
// compaction also advances it, past rows whose successors the copy may not have yet.
type bounds struct {
	start, end int64
	at         time.Time
}

// run builds copies and keeps them current, until ctx ends.
func (t *table) run(ctx context.Context) {
	var last error
	for {
		err := t.follow(ctx, last)
		if ctx.Err() != nil {
			t.publish(&status{err: errStopped})
			return
		}
		t.Logger.Warn("the copy of a lookup table is unusable; rebuilding it", "table", t.name, "error", err)
		switch last = err; {
		case errors.Is(err, errReload):
			last = nil
		case errors.As(err, new(overQuota)):
			t.publish(&status{err: err})
			pause(ctx, reloadOverQuota)
		default:
			t.publish(&status{err: err})
			pause(ctx, reloadAfter)
		}
	}
}

var errStopped = errors.New("this broker has released its copy")

func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// follow maintains one copy, and returns why it has dropped it. It reports the failure of the last copy until the new
// one is loaded.
func (t *table) follow(ctx context.Context, last error) (err error) {
	f := &follower{table: t, began: time.Now(), sweptAt: time.Now(), version: t.versions.Add(1)}
	if f.rows, err = t.newRows(ctx, t.cache); err != nil {
		return err
	}
	f.rows.notify = func(pending map[string]entry) { t.watchers.noteKeys(t, pending) }
	defer func() {
		t.publish(&status{began: time.Now()})
		t.watchers.noteAll(t.id) // the next copy does not learn which rows were deleted meanwhile
		f.rows.drop(err)
	}()
	for ctx.Err() == nil {
		writes, version := f.rows.writes.Load(), f.version
		failure := f.round(ctx)
		if err := f.rows.fault.Load(); err != nil {
			return *err
		}
		if f.rows.writes.Load() != writes {
			f.version = t.versions.Add(1)
		}
		if !f.currentAt.IsZero() {
			last = nil
		}
		f.report(cmp.Or(failure, last))
		if failure != nil && f.version == version {
			pause(ctx, retryAfter)
		}
	}
	return errStopped
}

// round reads each partition once. It returns a failure after which the copy can continue, and records any other as the
// fault of the rows.
func (f *follower) round(lifetime context.Context) (failure error) {
	topic := f.topic()
	if topic == nil {
		return errDeleted
	}
	offsets := make([]int64, topic.Partitions)
	for number := range offsets {
		if number == len(f.partitions) { // a new partition had no records when the copy was last current
			f.partitions = append(f.partitions, position{reached: bounds{at: f.currentAt}})
		}
		offsets[number] = f.partitions[number].next
	}
	ctx, cancel := context.WithTimeout(lifetime, roundTimeout)
	defer cancel()
	keys, asked, wait := keyDecoder{schemas: f.Schemas}, time.Now(), pollWait
	defer keys.close()
	if f.currentAt.IsZero() || f.sweepFrom != "" {
		wait = 0
	}
	failure = f.Log.Fetch(ctx, topic, offsets, wait, func(number int32, got *Fetched) error {
		return f.take(ctx, number, got, asked, &keys)
	})
	if f.rows.fault.Load() != nil {
		return failure
	}
	if err := f.settle(lifetime, topic); err != nil {
		f.rows.fail(err)
	}
	return failure
}

// take applies the response for one partition to a fetch that began at asked.
func (f *follower) take(ctx context.Context, number int32, got *Fetched, asked time.Time, keys *keyDecoder) error {
	p := &f.partitions[number]
	if err := f.checkLeader(ctx, number, got); err != nil {
		return err
	}
	p.next, p.end, p.epoch = max(p.next, got.LogStart), got.End, got.LeaderEpoch
	for batch, err := range record.All(got.Batches) {
		if err == nil {
			err = f.apply(ctx, number, batch, keys)
		}
		if err != nil {
			return fmt.Errorf("partition %d, offset %d: %w", number, p.next, err)
		}
	}
	p.next = max(p.next, got.Next)
	start := p.reached.start
	switch now := (bounds{start: max(start, got.LogStart), end: got.End, at: asked}); {
	case p.next >= now.end:
		p.reached, p.goal = now, bounds{}
	case p.goal.at.IsZero():
		p.goal = now
	case p.next >= p.goal.end:
		p.reached, p.goal = p.goal, now
	}
	if p.reached.start != start {
		f.purged, f.version = true, f.versions.Add(1)
	}
	return nil
}

// checkLeader makes sure that the partition still has the records that the copy has read.
func (f *follower) checkLeader(ctx context.Context, number int32, got *Fetched) (err error) {
	p := &f.partitions[number]
	if p.next == 0 || got.LeaderEpoch == p.epoch && !got.PastEnd {
		return nil
	}
	// Replicas compact independently. This one may have removed the tombstone of a row that the other one still had.
	differs := p.reached.at.IsZero()
	if !differs {
		if differs, err = f.Log.Truncated(ctx, f.name, number, p.epoch, p.next); err != nil {
			return err
		}
	}
	if differs {
		err = fmt.Errorf("%w, because the log of partition %d has changed", errReload, number)
		f.rows.fail(err)
	} else if got.PastEnd {
		err = fmt.Errorf("a former leader has answered for partition %d", number)
	}
	return err
}

// apply adds the records of a batch that the copy does not have yet.
func (f *follower) apply(ctx context.Context, number int32, batch record.Batch, keys *keyDecoder) error {
	if batch.IsControl() {
		return nil
	}
	if err := f.unpacker.Decode(ctx, f.Unpack, batch); err != nil {
		return err
	}
	defer f.unpacker.Release()
	p, topic := &f.partitions[number], f.topic() // not that of the round, during which partitions may have been added
	if topic == nil {
		return errDeleted
	}
	for i := range f.unpacker.Records {
		r := &f.unpacker.Records[i]
		v := version{partition: number, offset: batch.BaseOffset() + int64(r.OffsetDelta), timestamp: r.Timestamp, value: r.Value}
		if v.offset < p.next || r.Key == nil {
			continue
		}
		if v.generation = topic.Generation(number, v.offset); record.PartitionForKey(r.Key, topic.Partitions) == number {
			v.home = topic.Partitions
		}
		key, spelling, err := keys.stored(ctx, f.table, f.rows, r.Key)
		if err != nil {
			return err
		}
		v.encoded = spelling
		if err = f.put(key, &v); err == nil && f.rows.size >= flushBytes {
			err = f.rows.flush(context.WithoutCancel(ctx)) // the end of a round must not cost the filter
		}
		if err != nil {
			f.rows.fail(err)
			return err
		}
		p.next = v.offset + 1
	}
	return nil
}

func (f *follower) put(key []byte, v *version) error {
	if f.inspects != nil {
		if wanted, err := f.inspects(key, v); !wanted {
			return err
		}
		if v.value != nil {
			v.value = []byte{}
		}
	}
	return f.rows.put(key, v)
}

// settle ends a round. After an error the copy must be dropped.
func (f *follower) settle(ctx context.Context, topic *metadata.Topic) error {
	if err := f.rows.flush(ctx); err != nil {
		return err
	}
	// A copy that is slightly too large keeps following, so that deleting rows makes it usable again at once.
	if f.rows.usage.bytes > f.MaxBytes+max(f.MaxBytes/4, 16<<20) {
		return overQuota{f.MaxBytes}
	}
	config, err := metadata.ParseExtendedConfig(topic.Config)
	if err != nil {
		return err
	}
	retention, complete := max(config.TombstoneRetention, minTombstoneAge), f.currentAt
	if complete.IsZero() {
		complete = f.began
	}
	if time.Since(complete) > retention && f.inspects == nil { // an inspection that misses a tombstone only keeps more of them
		return fmt.Errorf("this broker's copy was behind for over %v and may have missed tombstones; "+
			"if this recurs, raise the topic's delete.retention.ms", retention)
	}
	f.currentAt = slices.MinFunc(f.partitions, func(a, b position) int { return a.reached.at.Compare(b.reached.at) }).reached.at
	if f.inspects != nil { // a sweep would remove tombstones before their rows have been read
		return nil
	}
	return f.sweep(ctx, retention)
}

// sweep frees the space of purged rows and expired tombstones, a part per round. Lookups do not depend on it.
func (f *follower) sweep(ctx context.Context, retention time.Duration) (err error) {
	if f.sweepFrom == "" {
		tombstones := f.rows.usage.entries > f.rows.usage.rows && time.Since(f.sweptAt) > sweepEvery
		if f.currentAt.IsZero() || !f.purged && !tombstones {
			return nil
		}
		f.purged, f.sweptAt = false, time.Now()
	}
	if f.sweepFrom, err = f.rows.sweep(f.sweepFrom, f.starts(), f.currentAt.Add(-retention).UnixMilli()); err != nil {
		return err
	}
	return f.rows.flush(ctx)
}

func (f *follower) starts() logStarts {
	starts := make(logStarts, len(f.partitions))
	for number := range f.partitions {
		starts[number] = f.partitions[number].reached.start
	}
	return starts
}

func (f *follower) offsets() []int64 {
	offsets := make([]int64, len(f.partitions))
	for number := range f.partitions {
		offsets[number] = f.partitions[number].next
	}
	return offsets
}

func (f *follower) report(failure error) {
	s := &status{
		rows: f.rows, usage: f.rows.usage, version: f.version, starts: f.starts(), began: f.began, currentAt: f.currentAt,
		offsets: f.offsets(), err: failure,
	}
	for _, p := range f.partitions {
		s.lag += max(p.end-p.next, 0)
	}
	f.publish(s)
}
