package derive

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/derive/internal/commit"
	"github.com/wasmill/wasmill/core/stream/derive/internal/eventtime"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// groupCheck keeps a derivation that groups by key from splitting a group. It finds the records that are outside their
// group's partition, and proposes the repartitioning; see metadata.Strays. It implements order.Groups.
type groupCheck struct {
	step.Partition
	options *Options
	logger  *slog.Logger
	commit  *commit.Writer
	time    *eventtime.State
	save    func(context.Context) error // the task's position

	partitioning sourcePartitioning
}

// sourcePartitioning is what an image says about the partitioners of the source.
type sourcePartitioning struct {
	image *metadata.Image // nil before the first refresh
	state metadata.Strays // empty if records are not checked
	// candidates are the partitioners that agree with all records so far.
	candidates metadata.Partitioners
	// superseded means that a NoteStrays has paused or repartitioned the derivation, so the task is about to end.
	superseded bool
	// mixed means that the source has several partitioners, and hashed that the broker's is one.
	mixed, hashed bool
	partitions    int32
}

// misplacedError ends a segment whose first batch must be reported.
type misplacedError struct{ metadata.NoteStrays }

func (misplacedError) Error() string { return "a record may be outside the partition of its group" }

func (c *groupCheck) refresh(ctx context.Context) {
	p, image := &c.partitioning, c.Image()
	if image == p.image {
		return
	}
	*p = sourcePartitioning{image: image}
	d, source := image.DerivationByID(c.Meta.ID), image.Topic(c.Meta.Topic)
	if c.options.NoteStrays == nil || c.Meta.IsTail() || !c.Meta.Declared().ChecksStrays() || d == nil || source == nil {
		return
	}
	if p.superseded = !d.Declared().ChecksStrays() || d.Version != c.Meta.Version && d.Step != nil; p.superseded {
		return
	}
	placement := transform.Placement{Loader: c.Loader, Image: image, Graph: flows.Of(image)}
	count, hashed := placement.Partitioners(ctx, source.Name)
	p.state, p.candidates, p.partitions = d.Strays, metadata.AllPartitioners&^d.RuledOut, source.Partitions
	p.mixed, p.hashed = count > 1 || placement.Scattered(ctx, source.Name), hashed
}

// checksRecords reports whether Find looks at records now.
func (c *groupCheck) checksRecords() bool { return c.partitioning.state != "" && !c.commit.Repeating() }

// Partitions implements order.Groups.
func (c *groupCheck) Partitions() int32 { return c.partitioning.partitions }

// ChecksBacklog implements order.Groups.
func (c *groupCheck) ChecksBacklog() bool {
	by := c.Pipeline.Partitioning()
	return c.options.NoteStrays != nil && c.Meta.Strays == metadata.StraysNone && c.Meta.Step == nil && by.UsesTime && !by.OwnState
}

// Check implements order.Groups. It also precedes each segment, which must not run if it returns false.
func (c *groupCheck) Check(ctx context.Context) (ok bool, err error) {
	c.refresh(ctx)
	switch p := &c.partitioning; {
	case p.superseded:
		<-ctx.Done()
		return false, ctx.Err()
	case c.commit.Repeating():
	case p.state == metadata.StraysForeign && p.hashed:
		return false, c.Propose(ctx, metadata.NoteStrays{Found: "an upstream change has moved a key of the source away from its state"})
	case p.state == metadata.StraysNone && p.mixed:
		// At the first misplaced record, its key's partition may already have closed the record's window.
		return false, c.Propose(ctx, metadata.NoteStrays{Found: "the source has several partitioners"})
	}
	return true, nil
}

// Find implements order.Groups.
func (c *groupCheck) Find(records []record.Record, base int64) *metadata.NoteStrays {
	if !c.checksRecords() {
		return nil
	}
	p, by, next := &c.partitioning, c.Pipeline.Partitioning(), c.commit.Next()
	groupsKeyless := c.Meta.Step == nil && by.Aggregates // unique keeps a record without a key
	var ruledOut metadata.Partitioners
	for i := range records {
		key, offset := records[i].Key, base+int64(records[i].OffsetDelta)
		switch {
		case offset < next:
		case len(key) == 0 && groupsKeyless:
			return &metadata.NoteStrays{Keyless: true}
		case key == nil, len(key) == 0 && by.Rows: // the empty key is that of a null group
		case p.state == metadata.StraysNone:
			ruledOut |= shuffle.RuleOut(p.candidates&^ruledOut, key, c.Number, p.partitions)
		case p.mixed && shuffle.RuleOut(metadata.Murmur2, key, c.Number, p.partitions) != 0:
			return &metadata.NoteStrays{Found: fmt.Sprintf(
				"partition %d: the record at offset %d is not in the partition that other writers choose for its key", c.Number, offset)}
		}
	}
	if ruledOut == 0 {
		return nil
	}
	return &metadata.NoteStrays{RuledOut: ruledOut, Foreign: by.OwnState && !p.hashed}
}

// Propose implements order.Groups. A command without an effect means that the task is being replaced, so it then waits briefly.
func (c *groupCheck) Propose(ctx context.Context, command metadata.NoteStrays) error {
	before := c.partitioning
	command.ID, command.Version = c.Meta.ID, c.Meta.Version
	if err := c.save(ctx); err != nil { // a paused derivation must show where it stopped
		return err
	}
	if err := c.options.NoteStrays(ctx, command); err != nil {
		return fmt.Errorf("save whether the source keeps each group in one partition: %w", err)
	}
	if command.Found != "" || command.Keyless {
		c.logger.Info("a group may span partitions", "cause", cmp.Or(command.Found, "a record has no key"))
	}
	c.refresh(ctx)
	after := c.partitioning
	noted := (command.KeyFormat != "" || command.KeyField != "") && after.image != before.image
	if !noted && after.state == before.state && after.candidates == before.candidates {
		select {
		case <-ctx.Done():
		case <-time.After(firstPause):
		}
	}
	return nil
}

// CheckLinked implements order.Groups. It repartitions a derivation that uses the stream time of a linked topic, if derivations
// or routes fill its original. Only ticks can follow the watermark of such records, and a linked topic takes none.
// source must have been read after the fetch.
func (c *groupCheck) CheckLinked(ctx context.Context, source *metadata.Topic) (ok bool, err error) {
	switch {
	case !source.Fed: // records that are not in time order must not reach a window before their topic has the flag
		if !c.options.unstoredFed(source, c.Number) || !c.time.ReachesStreamTime(ctx) {
			return true, nil
		}
		return false, c.options.Flow.StoreFed(ctx, source)
	case source.Link == nil: // it may have been promoted since the task last looked
		return !c.time.MustHold(), nil
	case !c.mayRepartition():
		return true, nil
	}
	return false, c.Propose(ctx, metadata.NoteStrays{Fed: true})
}

// mayRepartition is false for a module of the user with state from an earlier release, which may contain offsets of the source.
func (c *groupCheck) mayRepartition() bool {
	by := c.Pipeline.Partitioning()
	return c.options.NoteStrays != nil && by.UsesTime && (!by.OwnModule || c.Meta.KeySchema != 0) && c.Meta.Step == nil && !c.commit.Repeating()
}
