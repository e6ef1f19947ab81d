package partition

import (
	"context"
	"fmt"
	"math"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/core/storage/tier"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Hold keeps a leader from proposing entries. Entries that were already proposed still commit.
type Hold struct {
	p          *Partition
	leadership replica.Leadership
}

// HoldProposals blocks all writes to a partition that this broker leads. The caller must call Release once, within a
// bounded time. Two callers that each hold several partitions can deadlock.
func HoldProposals(p *Partition) (Hold, error) {
	p.appender.mu.Lock()
	leadership, err := p.Lead()
	if err != nil {
		p.appender.mu.Unlock()
		return Hold{}, err
	}
	return Hold{p, leadership}, nil
}

// Release lets writes continue.
func (h Hold) Release() { h.p.appender.mu.Unlock() }

// Capture is a partition's committed records and state at one moment. It is safe for concurrent use.
type Capture struct {
	// The records have offsets in [StartOffset, EndOffset). Those before CompactedEnd may have gaps.
	StartOffset, CompactedEnd, EndOffset int64
	Term                                 uint64 // of the leader
	Bytes                                int64  // approximate size of the records
	State                                []byte // snapshot data, without the tier manifest
	// TieredEnd is where the records end that are read from the tier store, and so lack aborted ones; 0 for none.
	TieredEnd int64

	hold   Hold
	remote tier.Manifest
	// mu covers the fields below. The partition's log stays open until detach has run.
	mu       sync.Mutex
	pinned   *log.Pinned         // nil after Release, and if its files could not be kept
	files    *semaphore.Weighted // see Outlive
	detached bool                // pinned holds its own files
}

// captures are the unreleased captures of a partition. Safe for concurrent use.
type captures struct{ set sync.Map }

// detach must precede the closing of the log.
func (cs *captures) detach() {
	for c := range cs.set.Range {
		c.(*Capture).detach()
	}
}

// Capture captures the partition. The result is valid only if Confirm succeeds, and must be released.
func (h Hold) Capture(ctx context.Context) (*Capture, error) {
	p, op := h.p, "back up "+h.p.name
	epoch, err := p.replica.Epoch(op)
	if err != nil {
		return nil, err
	}
	if err := h.awaitApplied(ctx); err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	if s, entered := p.life.enter(); !entered {
		return nil, p.membership.refusal(op, s)
	}
	defer p.life.work.Done()
	// While no entry is applied, compaction cannot remove a record because of one that the capture lacks.
	p.machine.stateMu.RLock()
	defer p.machine.stateMu.RUnlock()
	pinned, err := log.Pin(p.log)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	s := *p.machine.state
	start := max(s.logStart, pinned.StartOffset)
	c := &Capture{
		StartOffset: start, CompactedEnd: max(start, pinned.CompactedEnd), EndOffset: s.next,
		Term: max(epoch, log.LastTerm(p.log)), Bytes: pinned.Size(start, s.next), hold: h, pinned: pinned, remote: s.tier,
	}
	if s.logStart < start && s.tier.Covers(start-1) {
		c.StartOffset, c.TieredEnd, c.Bytes = s.logStart, start, s.tier.Bytes()+pinned.Size(s.tier.End(), s.next)
		if c.CompactedEnd == start {
			c.CompactedEnd = c.StartOffset
		}
		p.archive.pins.Add(1)
	}
	s.tier = tier.Manifest{} // a restored cluster must not know this cluster's objects
	c.State = s.encode()
	p.captures.set.Store(c, nil)
	return c, nil
}

// Outlive keeps the capture readable after its partition was deleted or moved. It then takes one unit of files for each
// segment, until Release. If there are too few, later reads fail. A deleted topic must stay in the backup, because
// other resources of the cut refer to it.
func (c *Capture) Outlive(files *semaphore.Weighted) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.files = files
}

func (c *Capture) detach() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pinned == nil {
		return
	}
	c.detached = c.files != nil && c.files.TryAcquire(int64(c.pinned.Files()))
	if !c.detached || c.pinned.Keep() != nil {
		c.releaseLocked()
	}
}

// awaitApplied waits until the leader has applied its stored records. A consumer may have read them from a follower.
func (h Hold) awaitApplied(ctx context.Context) error {
	for end := h.p.log.EndOffset(); ; {
		moved := h.p.Advanced(math.MaxInt64)
		if h.p.watermarks.highWatermark.Load() >= end {
			return nil
		}
		if _, err := h.p.Lead(); err != nil {
			return err
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Confirm returns nil if no other leader can have committed an entry before the capture. Call it after Hold.Release.
func (c *Capture) Confirm() error {
	p := c.hold.p
	if err := p.Confirm(); err != nil {
		return err
	}
	if now, err := p.Lead(); err != nil || now != c.hold.leadership {
		return errcode.New(errcode.NotLeaderOrFollower, "the leader of %s changed", p.name)
	}
	return nil
}

// Export appends captured entries to dst. See log.Pinned.Export.
func (c *Capture) Export(dst []byte, r log.ExportRange) ([]byte, error) {
	return c.ExportContext(context.Background(), dst, r)
}

// ExportContext is Export whose wait for the tier store ends with ctx.
func (c *Capture) ExportContext(ctx context.Context, dst []byte, r log.ExportRange) ([]byte, error) {
	p := c.hold.p
	if r.From < c.StartOffset || r.To > c.EndOffset {
		return dst, errcode.New(errcode.OffsetOutOfRange, "back up %s: offsets %d to %d are outside %d to %d",
			p.name, r.From, r.To, c.StartOffset, c.EndOffset)
	}
	if r.From < c.TieredEnd {
		r.To = min(r.To, c.TieredEnd)
		dst, err := p.archive.remote.Export(ctx, dst, c.remote, r)
		return dst, p.reader.remoteError(r.From, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pinned == nil {
		return dst, errcode.New(errcode.NotFound,
			"partition %s was deleted, moved or closed during the backup; run the backup again", p.name)
	}
	dst, err := c.pinned.Export(dst, r)
	if p.reader.noteDamage(err) {
		return dst, errcode.New(errcode.StorageFailed,
			"back up %s: %w; if the partition has other replicas, one of them takes over: run the backup again", p.name, err)
	}
	if err != nil {
		return dst, errcode.New(errcode.StorageFailed, "back up %s: %w; check the disk, then run the backup again", p.name, err)
	}
	return dst, nil
}

// Release frees the disk space that only the capture needs. It is idempotent.
func (c *Capture) Release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pinned != nil {
		c.releaseLocked()
	}
}

func (c *Capture) releaseLocked() {
	p := c.hold.p
	if c.TieredEnd > 0 {
		p.archive.pins.Add(-1)
	}
	if c.detached {
		defer c.files.Release(int64(c.pinned.Files()))
		c.pinned.Abandon()
	} else {
		c.pinned.Release()
	}
	c.pinned = nil
	p.captures.set.Delete(c)
}

// CheckState returns an error unless state is the readable state of a partition that ends at the offset.
func CheckState(state []byte, end int64) error {
	s, err := decodeState(state)
	if err == nil && s.next != end {
		err = fmt.Errorf("%w: it ends at offset %d, not %d", ErrState, s.next, end)
	}
	return err
}

// Outcomes tells which transactions of a captured partition were aborted or still open.
type Outcomes struct{ s *state }

// ReadOutcomes decodes a Capture.State.
func ReadOutcomes(state []byte) (Outcomes, error) {
	s, err := decodeState(state)
	return Outcomes{s}, err
}

// Hides reports whether consumers never get a batch: it is a control batch, deleted or aborted.
func (o Outcomes) Hides(b record.Batch) bool {
	return b.IsControl() || b.IsTransactional() && outcomes{start: o.s.logStart, aborted: o.s.aborted}.Hides(b)
}

// Open reports whether a batch belongs to a transaction that has no marker.
func (o Outcomes) Open(b record.Batch) bool {
	open, isOpen := o.s.open[b.ProducerID()]
	return b.IsTransactional() && isOpen && b.BaseOffset() >= open.first
}
