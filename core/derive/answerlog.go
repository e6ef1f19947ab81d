package derive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/answers"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// A lookup table changes, but a repeated stretch must have the results of the first attempt. Each stretch therefore gets
// one answer for each key, and these are made durable in this order:
//
//	the answers, in the answer log  →  the outputs  →  the saved position  →  the deletion of the answers
//
// A stretch that begins inside the range of an answer log entry uses its answers and ends with that range.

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

// openAnswerLog fences earlier leaders at the answer log and loads its entries.
func (t *task) openAnswerLog(ctx context.Context) error {
	t.answerLog = answerLog{}
	switch reads := readsTables(t.meta); {
	case t.AnswerLogs == nil && reads:
		return errors.New("derive.Options.AnswerLogs is not set")
	case t.AnswerLogs == nil || !reads && !t.AnswerLogs.Exists(t.meta.ID):
		return nil
	}
	if err := t.AnswerLogs.Create(ctx, t.meta, t.number); err != nil {
		return err
	}
	log, fetch, err := t.AnswerLogs.Open(t.meta.ID, t.number)
	if err != nil {
		return err
	}
	last, _, err := log.Claim(ctx, t.fence, answerLogOriginOf(t.meta.ID))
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
		entries[i].End = min(entries[i].End, t.source.Bounds().HighWatermark)
	}
	t.answerLog = answerLog{entries: entries, end: end, count: last.Next}
	return nil
}

// find returns the answers that a version has had for the source offset begin, or nil, and the offset up to which they
// apply. Where entries overlap, the newest applies.
func (j *answerLog) find(version uint64, begin, end int64) (*answers.Set, int64) {
	for i := range slices.Backward(j.entries) {
		switch e := &j.entries[i]; {
		case e.Version != version || e.End <= begin:
		case e.Begin > begin:
			end = min(end, e.Begin)
		default:
			return &e.Answers, min(end, e.End)
		}
	}
	return nil, end
}

// withTables returns the context for the stretch's runs, and may shorten the stretch. It waits until the tables have
// every row that was committed before the stretch's records were read. After a refusal of the whole stretch, it ignores
// the earlier answers, so that a corrected row can end the failure.
func (s *stretch) withTables(ctx context.Context) (context.Context, error) {
	if !s.through.ReadsTables() {
		return ctx, nil
	}
	earlier, end := s.answerLog.find(s.plan.Version, s.begin, s.end)
	if s.end = end; earlier != nil && (!s.refused || s.finishing() || s.unknown != nil) {
		s.answers.Earlier = *earlier
	}
	return pipeline.WithTables(ctx, s.answers.Hook()), s.through.SyncTables(ctx)
}

// storeAnswers makes the answers for the records up to next durable, unless the answer log has them.
func (s *stretch) storeAnswers(ctx context.Context, next int64) error {
	if !s.answers.New {
		return nil
	}
	j := &s.answerLog
	entry := answers.Entry{Version: s.plan.Version, Begin: s.begin, End: next, Answers: s.answers.Kept}
	data, records, err := entry.Batches(time.Now())
	if err != nil {
		return err
	}
	log, _, err := s.AnswerLogs.Open(s.meta.ID, s.number)
	if err != nil {
		return err
	}
	position := partition.OffsetPosition(answerLogOriginOf(s.meta.ID), j.count+1)
	done, err := log.Append(ctx, partition.Append{Data: data, Positions: []partition.Position{position}, Fence: s.fence, Guard: s.guard})
	if err != nil {
		return err
	}
	if done.Duplicate {
		return errors.New("an earlier attempt stored answers; loading them")
	}
	j.end, j.count, j.bytes = done.BaseOffset+records, j.count+1, j.bytes+entry.Answers.Bytes()
	entry.Offset, entry.Answers = done.BaseOffset, answers.Set{} // a retry loads them
	j.entries = append(j.entries, entry)
	return log.Sync(ctx)
}

// dropAnswers deletes the entries that no retry can need. It must follow a save.
func (t *task) dropAnswers(ctx context.Context) error {
	j, before := &t.answerLog, t.answerLog.end
	j.bytes = 0
	needed := slices.IndexFunc(j.entries, func(e answers.Entry) bool { return e.End > min(t.saved, t.next.Load()) })
	if needed >= 0 {
		before = j.entries[needed].Offset
	} else {
		needed = len(j.entries)
	}
	if needed == 0 {
		return nil
	}
	log, _, err := t.AnswerLogs.Open(t.meta.ID, t.number)
	if err == nil {
		err = t.source.Sync(ctx) // a power loss must not take the saved position and leave the deletion
	}
	if err == nil {
		_, err = log.DeleteRecords(ctx, before)
	}
	if err != nil {
		return fmt.Errorf("delete the stored answers of lookup tables: %w", err)
	}
	j.entries = slices.Delete(j.entries, 0, needed)
	return nil
}
