package derive

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/core/task/backoff"
)

// A derivation that has paused at a row resumes once the source has a later version of that row. The task of the row's partition
// looks for it while it rests. The decision is stored as a skip, because a repetition must not depend on later records.

// correctable returns the skip that a later version of the row would justify, if the derivation has paused in the task's partition.
func (t *task) correctable() (skip metadata.Skip, ok bool) {
	d := t.Meta.Declared()
	pause, atRecord := PauseOf(d)
	// A stage after the aggregate has failed on a total, which the row's next version need not change.
	if !atRecord || !d.OnRows() || pause.Stage > d.Rows.Stage || t.Meta.IsTail() || t.options.Skip == nil {
		return skip, false
	}
	skip = metadata.Skip{Topic: pause.Topic, Partition: pause.Partition, Offset: pause.Offset, Version: d.Version, Replaced: true}
	own := skip.Partition == t.Number && (skip.Topic == "" || skip.Topic == t.Meta.Topic)
	return skip, own && !slices.Contains(d.Skips, skip) // if it has paused there again, the skip does not help
}

// resumeWhenCorrected returns when it has resumed the derivation, when it cannot, or when ctx ends.
func (t *task) resumeWhenCorrected(ctx context.Context) {
	skip, ok := t.correctable()
	if !ok {
		return
	}
	search := versionSearch{task: t, offset: skip.Offset, next: skip.Offset}
	for retry := backoff.New(firstPause, longestPause); ctx.Err() == nil; retry.Wait(ctx.Done()) {
		err := search.run(ctx)
		if err == nil && search.found {
			err = t.options.Skip(ctx, metadata.AlterDerivation{Name: t.Meta.Name, Paused: new(false), Resumed: t.Meta.Resumed, Skip: &skip})
		}
		if err == nil || errcode.Is(err, errcode.OffsetOutOfRange) || errcode.Is(err, errcode.VersionConflict) {
			return
		}
		t.logger.Debug("cannot look for the correction of a row; retrying", "error", err)
	}
}

// versionSearch looks for a later record with the key of the record at an offset.
type versionSearch struct {
	*task
	offset, next int64
	key          []byte // nil until the record at offset has been read
	found        bool
}

// run waits for that record. It ends without one if the offset has no row: it has a tick or no key, or was compacted away.
func (s *versionSearch) run(ctx context.Context) error {
	for !s.found && (s.key != nil || s.next == s.offset) {
		select {
		case <-s.Source.Advanced(s.next):
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := s.read(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *versionSearch) read(ctx context.Context) error {
	if err := s.Source.Sync(ctx); err != nil { // a power loss must not take the correction
		return err
	}
	buf := step.GetBuffer()
	defer step.PutBuffer(buf)
	f, err := s.Source.FetchDurable((*buf)[:0], s.next, step.SegmentBytes)
	if err != nil {
		return err
	} else if f.Next <= s.next {
		return fmt.Errorf("%s has no durable record from offset %d on", s.Source.Name(), s.next)
	}
	x := transform.GetTransformer()
	defer transform.PutTransformer(x)
	for batch, err := range record.All(f.Batches) {
		if err == nil && !batch.IsControl() {
			err = s.visit(ctx, x, batch)
		}
		if err != nil {
			return err
		}
	}
	s.next = f.Next
	return nil
}

func (s *versionSearch) visit(ctx context.Context, x *transform.Transformer, batch record.Batch) error {
	if err := x.Decode(ctx, s.options.Budget, batch); err != nil {
		return err
	}
	defer x.Release()
	for _, r := range x.All() {
		if at := batch.BaseOffset() + int64(r.OffsetDelta); at == s.offset {
			s.key = bytes.Clone(r.Key)
		} else if s.key != nil && r.Key != nil && at > s.offset && bytes.Equal(r.Key, s.key) {
			s.found = true
		}
	}
	return nil
}
