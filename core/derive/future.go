package derive

import (
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/streamtime"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/state"
)

// datedSource is a Source that knows when its records were appended, as *partition.Partition does.
type datedSource interface {
	AppendedAt(offset int64) (time.Time, error)
}

// futureCheck finds the timestamps of a stretch that were in the future when their records were appended. A comparison with the
// clock would give other results after a pause or in a replay.
type futureCheck struct {
	task *task
	// present is streamtime.Present as of the batch at hand, or of an earlier batch of the stretch. It is 0 before the first.
	present int64
	// reached means that a record has moved stream time beyond present, which would make punctual records late.
	reached bool
}

// before precedes the run of a batch.
func (c *futureCheck) before(batch record.Batch) {
	if c.present == 0 || batch.MaxTimestamp() > c.present {
		c.date(batch)
	}
}

// after follows the run of a batch. A stage may have set other timestamps than those of the batch.
func (c *futureCheck) after(batch record.Batch) {
	ahead := func(stage *state.Stage) bool { return stage.Time() > c.present }
	if stages := c.task.stages(); !c.reached && slices.ContainsFunc(stages, ahead) {
		c.date(batch)
		c.reached = slices.ContainsFunc(stages, ahead)
	}
}

func (c *futureCheck) date(batch record.Batch) {
	t := c.task
	c.present = t.present()
	if source, dated := t.source.(datedSource); dated && !t.ManualTime {
		if at, err := source.AppendedAt(batch.BaseOffset()); err == nil && !at.IsZero() {
			c.present = streamtime.PresentAt(at)
		}
	}
	if t.table != nil {
		t.table.Present = c.present
	}
}
