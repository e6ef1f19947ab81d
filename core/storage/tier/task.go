package tier

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// Replica is the local replica of a partition, as a Task needs it.
type Replica interface {
	// State describes the replica now.
	State() State
	// Expendable returns the offset before which the local retention no longer keeps the local log.
	Expendable() int64
	// Release lets the replica drop its log before an offset, because the store has those records.
	Release(offset int64)

	// Confirm returns the state once this broker is known to lead, and the state to be durable on a majority.
	Confirm(ctx context.Context) (State, error)
	// Export reads the local log within [from, to).
	Export(dst []byte, from, to int64) (Entries, error)
	// Commit proposes a change, and returns when it has been applied or ignored.
	Commit(c Change) error
	// Trim proposes a log start offset.
	Trim(offset int64) error
}

// State is a replica at one moment.
type State struct {
	Manifest
	Leads                bool
	Term                 uint64
	LogStart, LocalStart int64
	// UploadEnd ends the records that are due for upload: in sealed segments, before any open transaction. It does not
	// exceed the end of the manifest while uploads are disabled.
	UploadEnd int64
	LagBytes  int64 // of those records
	Retention Retention
	Discards  bool // the topic's settings ask for the deletion of its remote records
	Pinned    bool // a backup is reading the remote records of an earlier manifest
}

// uploadStart is the first offset that only the local log has.
func (s State) uploadStart() int64 { return max(s.End(), s.LogStart) }

// Cluster is what tasks need to know of their cluster.
type Cluster struct {
	// Name is the directory of the cluster's objects. A restore and a take-over give the cluster a new one.
	Name string
	// FirstTerm is not above the term of any leader since the last recovery, and above those before it.
	FirstTerm uint64
	// Adopted are the directories of the ancestors whose objects the cluster may delete. The list only grows.
	Adopted []string
	// AuditEvery is the interval at which a leader looks for missing objects in a small partition; 0 for never.
	AuditEvery time.Duration
	// Refresh returns when the replicas have the newest settings of their topics.
	Refresh func(ctx context.Context) error
	// Mark returns the mark of the cluster's store, or 0 if it has none. Then it first records proposed, unless that is 0.
	Mark func(ctx context.Context, proposed uint64) (uint64, error)
	// Delay is the time between finding that an object is garbage and deleting it, in which its readers finish.
	Delay time.Duration
}

// directories returns the directories in which the cluster deletes garbage.
func (c Cluster) directories() []string { return append([]string{c.Name}, c.Adopted...) }

// ClusterName returns the Name of a cluster from witness.Origin and metadata.Lineage.Copy.
func ClusterName(origin string, copied uint64) string {
	if copied == 0 {
		return origin
	}
	return fmt.Sprintf("%s-%x", origin, copied)
}

// Task does the background work for one replica. Not safe for concurrent use.
type Task struct {
	remote    *Remote
	replica   Replica
	collector collector
	auditor   auditor

	released int64
	term     uint64    // in which the leader has examined the store
	name     string    // of the cluster at that time
	adopted  int       // directories that the examination has covered
	prunedAt time.Time // see prune
}

// NewTask returns the task of a replica.
func NewTask(remote *Remote, replica Replica) *Task {
	return &Task{remote: remote, replica: replica, collector: collector{remote: remote, replica: replica}, auditor: auditor{remote: remote}}
}

// Round does what is due, with at most one upload, and reports whether another round is due at once. Remote.Problem has
// the error too.
func (t *Task) Round(ctx context.Context, cluster Cluster) (more bool, err error) {
	takeOvers, s := t.remote.store.takeOvers.Load(), t.replica.State()
	mayHaveGarbage := t.remote.store.Objects != nil && (s.Sequence > 0 || t.term == s.Term || len(cluster.Adopted) > 0)
	if s.Leads && (len(s.Extents) > 0 || s.UploadEnd > s.uploadStart() || mayHaveGarbage) {
		more, err = t.lead(ctx, cluster, s)
	}
	if !t.replica.State().Leads { // which explains any error so far
		more, err = false, nil
	}
	err = errors.Join(err, t.release(ctx))
	t.remote.noteGarbage(t.garbageRemains())
	if ctx.Err() == nil && t.remote.noteTask(err, takeOvers) {
		t.remote.store.Logger.Warn("tiered storage failed; local records are kept, and the work will be retried",
			"topic_id", t.remote.id.topic, "partition", t.remote.id.number, "error", err)
	}
	return more, err
}

// garbageRemains is true also if this leader has not listed the objects since the manifest has lost some.
func (t *Task) garbageRemains() bool {
	s, c := t.replica.State(), &t.collector
	listed := t.term == s.Term && c.start.first == startOf(s).first
	return s.Leads && s.Sequence > 0 && t.remote.store.Objects != nil && (!listed || len(c.garbage) > 0)
}

// release lets the replica drop local records, once this broker has seen their objects in its own store. So a broker
// whose store differs from the leader's deletes nothing.
func (t *Task) release(ctx context.Context) error {
	s := t.replica.State()
	if t.released > s.End() { // the objects that were verified have left the manifest
		t.released = 0
		t.replica.Release(0)
	}
	start := max(t.released, s.LocalStart)
	if s.End() <= start || s.Discards {
		return nil
	}
	end := min(s.End(), t.replica.Expendable())
	if end <= start {
		return nil
	}
	if err := t.remote.verify(ctx, s.Manifest, s.Extents, start, end); err != nil {
		return err
	}
	t.released = end
	t.replica.Release(end)
	return nil
}

func (t *Task) lead(ctx context.Context, cluster Cluster, s State) (more bool, _ error) {
	if s.Discards && len(s.Extents) > 0 { // before the examination, so that this also repairs a lost store
		if err := t.clear(ctx, cluster); err != nil {
			return false, err
		}
	}
	if t.term != s.Term || t.name != cluster.Name || t.adopted != len(cluster.Adopted) {
		if err := t.remote.store.checkMark(ctx, cluster); err != nil {
			return false, err
		}
		if err := t.collector.examine(ctx, cluster); err != nil {
			return false, err
		}
		t.term, t.name, t.adopted = s.Term, cluster.Name, len(cluster.Adopted)
	}
	if err := t.remote.store.prove(ctx, cluster); err != nil {
		return false, err
	}
	// A step that fails, for example on a damaged object, must not stop the others.
	more, err := t.upload(ctx, cluster)
	return more, errors.Join(err, t.expire(ctx), t.prune(ctx, cluster), t.fold(ctx, cluster), t.collector.run(ctx, cluster),
		t.auditor.run(ctx, cluster, t.replica.State()))
}

// change writes the objects of a change for the confirmed state, and commits it. write returns ok if there is one.
func (t *Task) change(ctx context.Context, cluster Cluster, write func(Writer, State) (_ Change, ok bool, _ error)) error {
	s, err := t.replica.Confirm(ctx)
	if err != nil {
		return err
	}
	c, ok, err := write(Writer{Remote: t.remote, Manifest: s.Manifest, Cluster: cluster.Name, Term: s.Term, Nonce: rand.Uint64}, s)
	if err == nil && !ok {
		return nil
	}
	if err == nil {
		err = t.replica.Commit(c)
	}
	if err != nil || t.replica.State().Sequence <= s.Sequence {
		t.collector.unsettle(cluster, s.Sequence)
	}
	return err
}

// write is change for a change that has objects. In a restored cluster, even a rewritten object can be the topic's first.
func (t *Task) write(ctx context.Context, cluster Cluster, write func(Writer, State) (Change, bool, error)) error {
	if err := t.collector.register(ctx, cluster); err != nil {
		return err
	}
	return t.change(ctx, cluster, write)
}

func (t *Task) clear(ctx context.Context, cluster Cluster) error {
	if err := cluster.Refresh(ctx); err != nil { // outdated settings must delete nothing
		return err
	}
	return t.change(ctx, cluster, func(w Writer, s State) (Change, bool, error) {
		return w.change(Clear, Extent{}), s.Discards, nil
	})
}

// blockBuffer has room for the entry that completes a block, unless that is unusually large.
type blockBuffer [BlockBytes * 3 / 2]byte

var blockBuffers = sync.Pool{New: func() any { return new(blockBuffer) }}

func (t *Task) upload(ctx context.Context, cluster Cluster) (more bool, _ error) {
	s := t.replica.State()
	if s.UploadEnd <= s.uploadStart() {
		return false, nil
	}
	if err := t.remote.store.checkMark(ctx, cluster); err != nil {
		return false, err
	}
	err := t.write(ctx, cluster, func(w Writer, s State) (Change, bool, error) {
		if s.UploadEnd <= s.uploadStart() {
			return Change{}, false, nil
		}
		buffer := blockBuffers.Get().(*blockBuffer)
		in := Entries{Data: buffer[:0]}
		c, err := w.Append(ctx, func(_ context.Context, offset int64) (_ Entries, err error) {
			in, err = t.replica.Export(in.Data[:0], offset, s.UploadEnd)
			return in, err
		}, s.uploadStart(), s.UploadEnd)
		if err == nil { // an abandoned upload may still use the buffer
			blockBuffers.Put(buffer)
		} else if t.replica.State().LogStart > s.uploadStart() { // retention or a purge has overtaken the upload
			return Change{}, false, nil
		}
		return c, true, err
	})
	s = t.replica.State()
	return err == nil && s.UploadEnd > s.uploadStart(), err
}

// expire applies the retention within index objects. The replica applies it to the extents of the manifest itself.
func (t *Task) expire(ctx context.Context) error {
	s := t.replica.State()
	offset, err := t.remote.expiredBefore(ctx, s.Manifest, s.Retention)
	if err != nil || offset <= s.LogStart {
		return err
	}
	return t.replica.Trim(offset)
}

// prune removes deleted records from the first extent. It may copy an object, so it runs once per Cluster.Delay at most.
func (t *Task) prune(ctx context.Context, cluster Cluster) error {
	due := func(s State) bool {
		return len(s.Extents) > 0 && s.Extents[0].From < s.LogStart && s.LogStart < s.Extents[0].To
	}
	if !due(t.replica.State()) || time.Since(t.prunedAt) < cluster.Delay {
		return nil
	}
	err := t.write(ctx, cluster, func(w Writer, s State) (Change, bool, error) {
		if !due(s) {
			return Change{}, false, nil
		}
		c, err := w.Prune(ctx, s.LogStart)
		return c, true, err
	})
	if err == nil {
		t.prunedAt = time.Now()
	}
	return err
}

func (t *Task) fold(ctx context.Context, cluster Cluster) error {
	if s := t.replica.State(); s.foldable(s.LogStart) == nil {
		return nil
	}
	return t.write(ctx, cluster, func(w Writer, s State) (Change, bool, error) { return w.Fold(ctx, s.LogStart) })
}
