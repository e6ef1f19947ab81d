package derive

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/account"
	"github.com/wasmill/wasmill/core/stream/answers"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// maxPauseMessageBytes bounds the cause in the reason of a pause. It fits the longest message of a module.
const maxPauseMessageBytes = 2048

// pausedError means that a stage with on_error=pause has stopped at a record. Its text omits the module's message, which
// can quote the record and is therefore not logged.
type pausedError struct {
	offset  int64
	stage   string
	rejects bool
	timer   bool // it has stopped at a timer that fired after the record, or at the timer's output
	message string
	// needsTopic means that no other version can take over the record; see rederive.
	needsTopic bool
	// origin is the record's place in the derivation's source. offset may be in a shuffle topic.
	origin account.Position
	limit  bool // see pipeline.Fault.Limit
	total  bool // the stage follows the aggregate of a derivation on rows
	// version, unless 0, is a replaced version that runs the record because it has repartitioned it.
	version uint64
}

// Error is part of a stored format; see pausePrefix.
func (e *pausedError) Error() string {
	verb := "failed on"
	if e.rejects {
		verb = "rejected"
	}
	if e.timer {
		return fmt.Sprintf("%s %s a timer or its output at offset %d", e.stage, verb, e.origin.Offset)
	}
	return fmt.Sprintf("%s %s the record at offset %d", e.stage, verb, e.origin.Offset)
}

// pauseBefore returns the source offset of the first record at which a stage with on_error=pause stops, or else behind.
func (s *segment) pauseBefore(faults []pipeline.Fault, behind int64) int64 {
	for i := range faults {
		f := &faults[i]
		if at := s.offsetOf(f.Source); f.Paused && at >= s.Begin && at < behind {
			behind = at
			from := s.task.input.recordOrigin(s, f.Source)
			s.paused = &pausedError{
				offset: at, origin: from.Position, stage: account.StageName(f), rejects: f.Outcome == pipeline.OutcomeRejected,
				timer: f.Timer, limit: f.Limit, message: account.ClipTo(f.Message, maxPauseMessageBytes),
			}
			if rows := s.task.Meta.Declared().Rows; rows != nil {
				s.paused.total = f.Stage > rows.Stage
			}
			if from.head != s.task.Pipeline.Partitioning().Head {
				s.paused.version = from.head
			}
		}
	}
	return behind
}

// pauseFor pauses the derivation and waits until ctx ends if a retry of the next records would change nothing: a stage
// with on_error=pause stops at one, a module does not finish them, or they exceed a limit of state or rows. The records
// are neither written nor lost. A new version or a resume ends the pause.
func (t *task) pauseFor(ctx context.Context, err error) bool {
	paused, _ := errors.AsType[*pausedError](err)
	place := account.Position{Partition: t.Number}
	if paused != nil {
		place = paused.origin
	} else if len(t.Meta.Inputs) > 0 && !t.Meta.IsTail() {
		place.Topic = t.Meta.Topic
	}
	text := fmt.Sprintf("paused: %s: %v", place.PartitionName(), err)
	if paused != nil && paused.version != 0 {
		text += fmt.Sprintf(": %s; the record has passed the stages of version %d that precede the repartitioning: "+
			"restore those stages while you correct this one, or replay the derivation", paused.message, paused.version)
	} else if paused != nil && paused.limit {
		text += ": " + paused.message
	} else if paused != nil && paused.needsTopic {
		text += ": " + paused.message + "; the record belongs to an interrupted write, which a new version cannot finish: " +
			"create or correct its destination and resume the derivation, or replay the derivation"
	} else if paused != nil && paused.total {
		text += ": " + paused.message + "; the stage has got the total after this record, which later rows do not correct: skip the " +
			"record, or correct a lookup table or the destination and resume the derivation, or change the stage"
	} else if paused != nil && t.Meta.OnRows() {
		text += ": " + paused.message + "; write a corrected version of the row, or correct a lookup table or the destination and " +
			"resume the derivation, or change the stage, or skip the row"
	} else if paused != nil {
		text += ": " + paused.message + "; correct the stage or its destination and resume the derivation, " +
			"or pass the record with on_error=dead_letter"
	} else if errors.As(err, new(*pipeline.ExhaustedError)) {
		text += "; give the derivation another module or configuration, or resume it to try again"
	} else if errors.Is(err, answers.ErrTooLarge) {
		text += "; make the rows smaller and resume the derivation, or give it a module that looks up fewer"
	} else if !errors.As(err, new(*quotaError)) {
		return false
	}
	t.failed.Store(&text)
	t.logger.Error("derivation paused", "error", err, "next_offset", t.commit.Next())
	// After a crash, a paused derivation must show the position and the account at which it stopped.
	if err := t.end(ctx); err != nil && ctx.Err() == nil {
		t.logger.Warn("cannot save the position of a derivation before its pause", "error", err)
	}
	halt := metadata.HaltDerivation{Name: t.Meta.Name, Version: t.Meta.Version, Resumed: t.Meta.Resumed, Reason: text}
	if err := t.options.Halt(ctx, halt); err != nil && ctx.Err() == nil {
		t.logger.Warn("cannot save the pause of a derivation; it applies to this partition until the broker restarts", "error", err)
	}
	t.state.release()
	t.state.lend(func() { <-ctx.Done() })
	return true
}
