package partition

import (
	"context"
	"errors"
	"maps"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// The records of a transaction are appended as they come, and a marker ends it (KIP-98). Readers get nothing from the first open
// transaction on, and neither aborted records nor markers: to them these are gaps, as compaction leaves.
//
// No transaction begins here that its coordinator does not know of, and the marker raises the producer's epoch (KIP-890). So a
// write that comes late neither stays open for good, nor becomes a part of the next transaction:
//
//	a write in epoch 5                coordinator                       partition
//	is registered
//	hangs                             aborts: marker with epoch 6       refuses epoch 5 from now on
//	is appended                                                         refuses that
//
// A producer that keeps its epoch gets the same protection from serials: a marker ends one serial, and whatever carries
// an ended serial is ignored (markers) or refused (registered writes).

// ErrUnregistered is returned by Append for records that would begin a transaction here, unless Append.Registered is set.
var ErrUnregistered = errors.New("the partition is not known to be a part of the transaction")

// Transactional reports whether Data is records of a transaction, or a marker.
func (a *Append) Transactional() bool {
	return len(a.Data) > 0 && record.Batch(a.Data).IsTransactional()
}

// IsMarker reports whether Data ends a transaction. Appending that again writes nothing.
func (a *Append) IsMarker() bool { return a.Transactional() && record.Batch(a.Data).IsControl() }

// appendTransactional returns when the batches are durable, whatever the flush mode is: a power loss must not take a part of a
// committed transaction, nor a marker that the coordinator will not send again.
func (w *appender) appendTransactional(ctx context.Context, a Append) (Appended, error) {
	done, err := w.append(ctx, a)
	if a.IsMarker() {
		id := record.Batch(a.Data).ProducerID()
		w.mu.Lock()
		w.producers.untrackMarkerLocked(id)
		w.mu.Unlock()
	}
	if err != nil {
		return done, err
	}
	if err := w.durable.Sync(ctx); err != nil { // whose code may say that nothing was written
		return Appended{}, errcode.New(errcode.RequestTimedOut, "%s: written, but durability is not confirmed: %w", w.ops.append, err)
	}
	return done, nil
}

// admitTransactionalLocked checks records of a transaction, or its marker. What it returns is as with submit.
func (ps *producers) admitTransactionalLocked(l replica.Leadership, a *Append) (*proposal, Appended, error) {
	t := record.Batch(a.Data).Transaction()
	if marker := ps.markers[t.ProducerID]; marker != nil && !marker.over(l) {
		return marker, Appended{}, nil
	}
	ps.machine.stateMu.RLock()
	defer ps.machine.stateMu.RUnlock()
	open, isOpen := ps.machine.state.open[t.ProducerID]
	unended := ps.machine.state.firstUnended(t.ProducerID)
	var err error
	switch {
	case a.IsMarker():
		m, err := record.ParseMarker(a.Data)
		if err != nil {
			return nil, Appended{}, errcode.New(errcode.InvalidRequest, "%s: %w", ps.ops.append, err)
		}
		// In a linked partition, a marker that ends nothing would take an offset of the source.
		return nil, Appended{BaseOffset: -1, Duplicate: m.Of.Before(unended) || !isOpen && ps.config.Load().copied()}, nil
	case t.Epoch < unended.Transaction.Epoch:
		err = errcode.New(errcode.InvalidProducerEpoch,
			"%s: transaction %v is over: it was ended, timed out, or another producer has taken over; abort it to find the cause", ps.ops.append, t)
	case a.Registered && record.Numbered{Transaction: t, Serial: a.Serial}.Before(unended):
		err = errcode.New(errcode.ConcurrentTransactions,
			"%s: nothing was written because transaction %v ended during the write; retry", ps.ops.append, t)
	case isOpen && open.epoch < t.Epoch:
		err = errcode.New(errcode.ConcurrentTransactions, "%s: a transaction before %v is still open here; retry when that has ended", ps.ops.append, t)
	case isOpen:
	case ps.machine.state.abortedCount >= maxAborted:
		err = ps.tooManyAborted()
	case !a.Registered:
		err = ErrUnregistered
	}
	return nil, Appended{}, err
}

func (ps *producers) tooManyAborted() error {
	if ps.config.Load().Compact {
		return errcode.New(errcode.Overloaded,
			"%s: the log has reached the limit of %d aborted transactions; retry after compaction has removed them",
			ps.ops.append, maxAborted)
	}
	return errcode.New(errcode.InvalidTxnState,
		"%s: the log has reached the limit of %d aborted transactions; purge old records, or lower the retention",
		ps.ops.append, maxAborted)
}

// OpenTransactions are those that have records here and no marker, in no order.
func (p *Partition) OpenTransactions() (all []record.Transaction) {
	for _, n := range Unended(p) {
		all = append(all, n.Transaction)
	}
	return all
}

// EndedInEpoch reports whether a transaction with the producer id and epoch of t has already ended here. The epoch then
// does not fence late writes.
func (p *Partition) EndedInEpoch(t record.Transaction) bool {
	p.machine.stateMu.RLock()
	defer p.machine.stateMu.RUnlock()
	unended := p.machine.state.firstUnended(t.ProducerID)
	return unended.Transaction == t && unended.Serial > 0
}

// Unended is OpenTransactions with serials. A marker for one of them ends no transaction that begins later.
func Unended(p *Partition) (all []record.Numbered) { return p.machine.unended() }

func (m *machine) unended() (all []record.Numbered) {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	for id := range m.state.open {
		all = append(all, m.state.firstUnended(id))
	}
	return all
}

// outcomesNow are those of the transactions that are decided by now. They never change.
func (m *machine) outcomesNow() outcomes {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	o := m.state.outcomes()
	o.aborted = maps.Clone(o.aborted)
	return o
}

// keepCommitted takes markers and aborted records out of what was read at an offset into f.Batches[from:]. It also
// removes the gaps of linked topics and, unless ticks is set, the ticks of derivations.
func (r *reader) keepCommitted(f *Fetched, from int, offset int64, ticks bool) error {
	r.machine.stateMu.RLock()
	defer r.machine.stateMu.RUnlock()
	o, read := r.machine.state.outcomes(), f.Batches[from:]
	f.Batches = f.Batches[:from]
	if offset < o.start { // retention overtook us
		f.LogStart, f.HighWatermark, f.Next = o.start, max(f.HighWatermark, o.start), offset
		return r.outOfRange(offset, f.Bounds)
	}
	for b, err := range record.All(read) {
		if err != nil {
			return r.readError(offset, err)
		}
		if b.BaseOffset() >= o.stable { // the state is that of a snapshot, and older than what readers were shown
			f.Next = max(offset, b.BaseOffset())
			break
		}
		if b.IsTransactional() && !o.Hides(b) || !b.IsTransactional() && (ticks && !b.IsGap() || !b.IsControl()) {
			f.Batches = append(f.Batches, b...)
		}
	}
	return nil
}
