package partition

import (
	"context"
	"strings"

	"github.com/wasmill/wasmill/core/errcode"
)

// What becomes of a partition's records, its leader writes to other partitions, by a plan. A leader that has been
// replaced may not know yet, and go on by a plan that the new one has replaced: then records would be written twice, or be
// taken for written. So each partition remembers the newest leader of a source that it has heard of, and refuses what
// earlier ones send:
//
//	leader of the source in epoch 5     leader in epoch 6                      destination
//	fixes plan 1
//	hangs                               claims every destination of plan 1     refuses epoch 5 from now on
//	                                    finds nothing written by plan 1
//	                                    fixes plan 2, writes by it
//	goes on by plan 1                                                          refuses that
//
// The epoch is kept as the position of an origin of its own, so that it is in the log and in snapshots as positions are.

// fencePrefix begins the origins under which leader epochs of sources are kept.
const fencePrefix = "leader/"

// Fence is the leadership of a source under which something is written to other partitions. The zero value is for what
// comes from none.
type Fence struct {
	Origin string // of the source
	Epoch  uint64 // of its leader
}

// FencedGroup is the name of the source's Raft group if an origin is that of a fence.
func FencedGroup(origin string) (group string, ok bool) {
	return strings.CutPrefix(origin, fencePrefix)
}

// Fence is under which leadership what becomes of this partition's records is written to others. Whoever writes must ask
// before reading the plan by which that is done. The errors are Position's.
func (p *Partition) Fence() (Fence, error) {
	epoch, err := p.replica.Epoch(p.ops.position)
	return Fence{Origin: p.fenceOrigin, Epoch: epoch}, err
}

// Claim is Position for a leader of a source that may have had others before it. What they have sent is in the position, and
// nothing that they send is written any more when it returns. The errors are Position's, and FENCED_LEADER_EPOCH.
func (p *Partition) Claim(ctx context.Context, f Fence, origin string) (Position, bool, error) {
	if err := p.appender.raise(ctx, f); err != nil {
		return Position{}, false, err
	}
	if err := p.appender.awaitPosition(origin); err != nil { // what was admitted before may be on its way into the log
		return Position{}, false, err
	}
	if err := p.replica.Confirm(p.ops.position); err != nil { // another leader of this partition may know more
		return Position{}, false, err
	}
	return p.Position(ctx, origin)
}

// awaitPosition waits for the outcome of an append that moves the position of an origin, if one is pending.
func (w *appender) awaitPosition(origin string) error {
	leadership, err := w.members.lead(w.ops.position)
	if err != nil {
		return err
	}
	w.mu.Lock()
	pending := w.producers.movingLocked(origin)
	w.mu.Unlock()
	if pending != nil && !pending.proposal.over(leadership) {
		<-pending.proposal.done
	}
	return nil
}

// raise has the partition know a leader of a source, if that is newer than the one it knows.
func (w *appender) raise(ctx context.Context, f Fence) error {
	known, err := w.machine.knowsFence(w.ops.append, f)
	if known || err != nil {
		return err
	}
	_, err = w.Append(ctx, Append{Positions: []Position{OffsetPosition(f.Origin, int64(f.Epoch))}})
	return err
}

// knowsFence reports whether the state has a source's leader epoch already. The error is that of fencedLocked.
func (m *machine) knowsFence(op string, f Fence) (bool, error) {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return m.state.positions[f.Origin].Next >= int64(f.Epoch), m.fencedLocked(op, f)
}

// fencedLocked refuses what a leader of a source sends after a newer one is known. The caller holds stateMu.
func (m *machine) fencedLocked(op string, f Fence) error {
	newest := m.state.positions[f.Origin].Next
	if f.Origin == "" || newest <= int64(f.Epoch) {
		return nil
	}
	return errcode.New(errcode.FencedLeaderEpoch,
		"%s: the sender led %s in epoch %d, but another broker became leader in epoch %d; retry there",
		op, strings.TrimPrefix(f.Origin, fencePrefix), f.Epoch, newest)
}
