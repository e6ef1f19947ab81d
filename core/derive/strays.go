package derive

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/internal/transforms/flows"
	"github.com/wasmill/wasmill/core/internal/transforms/shuffle"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
)

// strayCheck keeps the task of a derivation that groups by key from splitting a group. See metadata.Strays.
type strayCheck struct {
	task  *task
	image *metadata.Image // of the fields below; nil before the first refresh
	state metadata.Strays // empty if records are not checked
	// candidates are the partitioners that agree with all records so far.
	candidates metadata.Partitioners
	// superseded means that a NoteStrays has paused or repartitioned the derivation, so the task is about to end.
	superseded bool
	// mixed means that the source has several partitioners, and hashed that the broker's is one.
	mixed, hashed bool
	partitions    int32
}

// strayError ends a stretch whose first batch must be reported.
type strayError struct{ metadata.NoteStrays }

func (strayError) Error() string { return "a record may be outside the partition of its group" }

func (c *strayCheck) refresh(ctx context.Context) {
	t := c.task
	image := t.Loader.Image()
	if image == c.image {
		return
	}
	*c = strayCheck{task: t, image: image}
	d, source := image.DerivationByID(t.meta.ID), image.Topic(t.meta.Topic)
	if t.NoteStrays == nil || t.meta.IsTail() || !t.meta.Declared().ChecksStrays() || d == nil || source == nil {
		return
	}
	if c.superseded = !d.Declared().ChecksStrays() || d.Version != t.meta.Version && d.Step != nil; c.superseded {
		return
	}
	placement := transform.Placement{Loader: t.Loader, Image: image, Graph: flows.Of(image)}
	count, hashed := placement.Partitioners(ctx, source.Name)
	c.state, c.candidates, c.partitions = d.Strays, metadata.AllPartitioners&^d.RuledOut, source.Partitions
	c.mixed, c.hashed = count > 1 || placement.Scattered(ctx, source.Name), hashed
}

// begin precedes a stretch. It returns false if the stretch must not run.
func (c *strayCheck) begin(ctx context.Context) (ok bool, err error) {
	switch c.refresh(ctx); {
	case c.superseded:
		<-ctx.Done()
		return false, ctx.Err()
	case c.task.finishing():
	case c.state == metadata.StraysForeign && c.hashed:
		return false, c.note(ctx, metadata.NoteStrays{Found: "an upstream change has moved a key of the source away from its state"})
	case c.state == metadata.StraysNone && c.mixed:
		// At the first stray, its key's partition may already have closed the record's window.
		return false, c.note(ctx, metadata.NoteStrays{Found: "the source has several partitioners"})
	}
	return true, nil
}

// find returns what must be reported before the task processes the rest of a batch, or nil.
func (c *strayCheck) find(records []record.Record, base int64) *metadata.NoteStrays {
	t := c.task
	if c.state == "" || t.finishing() {
		return nil
	}
	by := t.pipeline.Partitioning()
	groupsKeyless := t.meta.Step == nil && by.Aggregates // unique keeps a record without a key
	var ruledOut metadata.Partitioners
	for i := range records {
		key, offset := records[i].Key, base+int64(records[i].OffsetDelta)
		switch {
		case offset < t.next.Load():
		case len(key) == 0 && groupsKeyless:
			return &metadata.NoteStrays{Keyless: true}
		case key == nil:
		case c.state == metadata.StraysNone:
			ruledOut |= shuffle.RuleOut(c.candidates&^ruledOut, key, t.number, c.partitions)
		case c.mixed && shuffle.RuleOut(metadata.Murmur2, key, t.number, c.partitions) != 0:
			return &metadata.NoteStrays{Found: fmt.Sprintf(
				"partition %d: the record at offset %d is not in the partition that other writers choose for its key", t.number, offset)}
		}
	}
	if ruledOut == 0 {
		return nil
	}
	return &metadata.NoteStrays{RuledOut: ruledOut, Foreign: by.OwnState && !c.hashed}
}

// note proposes a NoteStrays. One without an effect means that the task is being replaced, so note then waits briefly.
func (c *strayCheck) note(ctx context.Context, command metadata.NoteStrays) error {
	t, before := c.task, *c
	command.ID, command.Version = t.meta.ID, t.meta.Version
	if err := t.saveAndTrim(ctx); err != nil { // a paused derivation must show where it stopped
		return err
	}
	if err := t.NoteStrays(ctx, command); err != nil {
		return fmt.Errorf("save whether the source keeps each group in one partition: %w", err)
	}
	if command.Found != "" || command.Keyless {
		t.logger.Info("a group may span partitions", "cause", cmp.Or(command.Found, "a record has no key"))
	}
	c.refresh(ctx)
	noted := command.KeyFormat != "" && c.image != before.image
	if !noted && c.state == before.state && c.candidates == before.candidates {
		select {
		case <-ctx.Done():
		case <-time.After(firstPause):
		}
	}
	return nil
}
