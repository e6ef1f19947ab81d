package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// A linked partition has the offsets of a partition in another cluster. While Config.Link is set, only a Copier adds or
// deletes records; afterward, a Copier does neither. Appends check that under appender.mu, so no copied batch follows a
// local one in the same leadership. A later leader may have older metadata than its predecessor had. The link therefore
// refreshes its metadata after it has created a Copier, and the Copier's appends are bound to its leadership.

// ErrOtherOffset is returned by Copier.Append if the log does not end at the expected offset.
var ErrOtherOffset = errors.New("the log ends at another offset")

// copyOrigin is the origin under which a Copier stores its note.
const copyOrigin = "link"

// RestoreNote is the note of the entries that a restore writes.
const RestoreNote = "restore"

// Copier writes to a linked or restoring partition under one leadership. It is comparable.
type Copier struct {
	p          *Partition
	leadership replica.Leadership
}

// NewCopier fails unless this broker leads the partition.
func NewCopier(p *Partition) (Copier, error) {
	leadership, err := p.membership.Lead()
	return Copier{p, leadership}, err
}

// State returns the bounds of the log, and the note of the last append.
func (c Copier) State() (_ Bounds, note string) {
	m := &c.p.machine
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return Bounds{LogStart: m.state.logStart, HighWatermark: m.state.next}, m.state.positions[copyOrigin].Plan
}

// End returns the offset that follows the last copied entry. It remains after a promotion.
func (c Copier) End() int64 {
	m := &c.p.machine
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return m.state.positions[copyOrigin].Next
}

// Copied is an entry of a linked partition.
type Copied struct {
	// Data is validated batches without a producer that span the offsets from From up to To. It may be empty.
	Data     []byte
	From, To int64
	Note     string // not empty; stored atomically with Data
	Guard    Guard  // may be nil
}

// Append writes an entry if the log ends at its From. Errors are ErrOtherOffset and those of Partition.Append.
func (c Copier) Append(ctx context.Context, e Copied) error {
	position := OffsetPosition(copyOrigin, e.To)
	position.Plan = e.Note
	_, err := c.p.appender.append(ctx, Append{
		Data: e.Data, Positions: []Position{position}, Leadership: c.leadership, Guard: e.Guard, copyAt: &e.From,
	})
	return err
}

// Trim deletes the records before an offset, which the source has deleted.
func (c Copier) Trim(before int64) error {
	if !c.p.config.Load().copied() {
		return c.p.appender.notLinked()
	}
	return c.p.appender.write(entryMeta{trimTo: before})
}

// checkLinkLocked refuses local records in a linked partition, and copied ones in any other or at another offset. Every
// copied entry has a position of the same origin, so none is pending once duplicateOfLocked has found nothing.
func (w *appender) checkLinkLocked(a *Append) error {
	if a.copyAt == nil {
		if len(a.Data) == 0 || a.IsMarker() { // a transaction can be open when a failback begins
			return nil
		}
		return w.config.Load().refuseLinked(w.ops.append)
	}
	if !w.config.Load().copied() {
		return w.notLinked()
	}
	w.machine.stateMu.RLock()
	defer w.machine.stateMu.RUnlock()
	if end := w.machine.state.next; end != *a.copyAt {
		return fmt.Errorf("%s at offset %d: %w, %d", w.ops.append, *a.copyAt, ErrOtherOffset, end)
	}
	return nil
}

func (w *appender) notLinked() error {
	return errcode.New(errcode.ConnectorStopped, "%s: the topic was promoted, and no longer follows its source", w.ops.append)
}

// copied reports whether a Copier fills the partition.
func (c *Config) copied() bool { return c.Link != "" || c.Restoring }

// refuseRestoring keeps clients from taking a partly restored partition for a complete one.
func (c *Config) refuseRestoring(name string) error {
	if !c.Restoring {
		return nil
	}
	return errcode.New(errcode.TopicRestoring,
		"fetch %s: the topic is not completely restored; wait for the restore, or repeat it if it was interrupted", name)
}

func (c *Config) refuseLinked(op string) error {
	if c.Restoring {
		return errcode.New(errcode.TopicReadOnly, "%s: the topic is read-only until its restore has finished", op)
	}
	if c.Link == "" {
		return nil
	}
	return errcode.New(errcode.TopicReadOnly,
		"%s: the topic is read-only because link %s fills it; write to the source, or promote the topic", op, c.Link)
}
