package derive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/answers"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// A lookup table changes, but a repeated segment must have the results of the first attempt. Each segment therefore gets
// one answer for each key, and these are made durable in this order:
//
//	the answers, in the answer log  →  the outputs  →  the saved position  →  the deletion of the answers
//
// A segment that begins inside the range of an answer log entry uses its answers and ends with that range.

// maxAnswerLogBytes of answers cause a save. They bound what a task loads when it resumes.
const maxAnswerLogBytes = 8 << 20

// AnswerLogs finds the partitions that store the answers of lookup tables.
type AnswerLogs interface {
	// Exists reports whether a derivation has an answer log.
	Exists(id uint64) bool
	// Create makes sure that a derivation has an answer log with this partition.
	Create(ctx context.Context, d *metadata.Derivation, number int32) error
	// Open returns one partition, to write and to read.
	Open(id uint64, number int32) (AnswerLog, answers.Fetch, error)
}

// AnswerLog stores the answers for one source partition.
type AnswerLog interface {
	Destination
	// DeleteRecords deletes the records before an offset.
	DeleteRecords(ctx context.Context, before int64) (logStart int64, err error)
}

// answerLog is what a task knows of its AnswerLog.
type answerLog struct {
	step.Partition
	logs AnswerLogs

	entries []answers.Entry // oldest first; only those that were loaded have their answers
	end     int64           // offset
	count   int64           // of all entries ever; its position, which refuses the late append of an earlier attempt
	bytes   int             // of the answers that were appended since the last save
}

// readsTables includes the replaced versions, whose pending writes the task may have to finish.
func readsTables(d *metadata.Derivation) bool {
	reads := func(stages []metadata.Stage) bool {
		return slices.ContainsFunc(stages, func(s metadata.Stage) bool { return len(s.Tables) > 0 })
	}
	return reads(d.Stages) || slices.ContainsFunc(d.Retired, func(r metadata.Revision) bool { return reads(r.Stages) })
}

// open fences earlier leaders at the answer log and loads its entries.
func (l *answerLog) open(ctx context.Context, fence partition.Fence) error {
	l.entries, l.bytes = nil, 0
	switch reads := readsTables(l.Meta); {
	case l.logs == nil && reads:
		return errors.New("derive.Options.AnswerLogs is not set")
	case l.logs == nil || !reads && !l.logs.Exists(l.Meta.ID):
		return nil
	}
	if err := l.logs.Create(ctx, l.Meta, l.Number); err != nil {
		return err
	}
	log, fetch, err := l.logs.Open(l.Meta.ID, l.Number)
	if err != nil {
		return err
	}
	last, _, err := log.Claim(ctx, fence, step.AnswerLogOrigin(l.Meta.ID))
	if err != nil {
		return err
	}
	entries, end, err := answers.Read(ctx, fetch)
	if err == nil && len(entries) > 0 {
		err = log.Sync(ctx) // their writer may have ended before that
	}
	if err != nil {
		return err
	}
	for i := range entries { // a recovery may have shortened the source
		entries[i].End = min(entries[i].End, l.Source.Bounds().HighWatermark)
	}
	l.entries, l.end, l.count = entries, end, last.Next
	return nil
}

// find returns the answers that a version has had for the source offset begin, or nil, and the offset up to which they
// apply. Where entries overlap, the newest applies.
func (l *answerLog) find(version uint64, begin, end int64) (*answers.Set, int64) {
	for i := range slices.Backward(l.entries) {
		switch e := &l.entries[i]; {
		case e.Version != version || e.End <= begin:
		case e.Begin > begin:
			end = min(end, e.Begin)
		default:
			return &e.Answers, min(end, e.End)
		}
	}
	return nil, end
}

// withTables returns the context for the segment's runs, and may shorten the segment. It waits until the tables have
// every row that was committed before the segment's records were read. After a refusal of the whole segment, it ignores
// the earlier answers, so that a corrected row can end the failure.
func (s *segment) withTables(ctx context.Context) (context.Context, error) {
	if !s.pipeline.ReadsTables() {
		return ctx, nil
	}
	earlier, end := s.task.answers.find(s.Plan.Version, s.Begin, s.End)
	s.End = end
	if w := s.task.commit; earlier != nil && (!w.Refused() || w.Repeating() || w.Unverified() != nil) {
		s.answers.Earlier = *earlier
		s.task.reruns.checkAll() // the tables may have changed since
	}
	return pipeline.WithTables(ctx, s.answers.Hook()), s.pipeline.SyncTables(ctx)
}

// storeAnswers makes the answers for the records up to next durable, unless the answer log has them.
func (s *segment) storeAnswers(ctx context.Context, next int64) error {
	if !s.answers.New {
		return nil
	}
	entry := answers.Entry{Version: s.Plan.Version, Begin: s.Begin, End: next, Answers: s.answers.Kept}
	return s.task.answers.append(ctx, entry, s.task.commit)
}

// append makes an entry durable, under the fence of w.
func (l *answerLog) append(ctx context.Context, entry answers.Entry, w *commit.Writer) error {
	data, records, err := entry.Batches(time.Now())
	if err != nil {
		return err
	}
	log, _, err := l.logs.Open(l.Meta.ID, l.Number)
	if err != nil {
		return err
	}
	done, err := log.Append(ctx, w.Fenced(data, partition.OffsetPosition(step.AnswerLogOrigin(l.Meta.ID), l.count+1)))
	if err != nil {
		return err
	}
	if done.Duplicate {
		return errors.New("an earlier attempt stored answers; loading them")
	}
	l.end, l.count, l.bytes = done.BaseOffset+records, l.count+1, l.bytes+entry.Answers.Bytes()
	entry.Offset, entry.Answers = done.BaseOffset, answers.Set{} // a retry loads them
	l.entries = append(l.entries, entry)
	return log.Sync(ctx)
}

// trim deletes the entries that end at or before a saved position.
func (l *answerLog) trim(ctx context.Context, saved int64) error {
	l.bytes = 0
	needed, before := slices.IndexFunc(l.entries, func(e answers.Entry) bool { return e.End > saved }), l.end
	if needed >= 0 {
		before = l.entries[needed].Offset
	} else {
		needed = len(l.entries)
	}
	if needed == 0 {
		return nil
	}
	log, _, err := l.logs.Open(l.Meta.ID, l.Number)
	if err == nil {
		err = l.Source.Sync(ctx) // a power loss must not take the saved position and leave the deletion
	}
	if err == nil {
		_, err = log.DeleteRecords(ctx, before)
	}
	if err != nil {
		return fmt.Errorf("delete the stored answers of lookup tables: %w", err)
	}
	l.entries = slices.Delete(l.entries, 0, needed)
	return nil
}
