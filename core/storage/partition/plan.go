package partition

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// A plan decides where the records of an idempotent producer are routed: it is fixed in the producer's
// partition before the first of them is written elsewhere, so that a repetition sends them the same way
// although pipelines and numbers of partitions have changed meanwhile. What it says is its owner's business.
// It is in force from the batch that it was fixed for until another is fixed, and is forgotten with the
// producer.

// Peeked is what is known of an idempotent producer's batch before it is appended.
type Peeked struct {
	Appended        // what Append would answer; BaseOffset says something only of a duplicate
	Plan     string // the producer's; empty for none
}

// Peek is what Append would answer to an idempotent producer's batch, without writing anything: where the
// batch lies that it repeats, or why its sequence is refused. Whoever writes elsewhere on the batch's
// behalf before it is appended asks first, as what follows a refused batch may not have come yet.
// Batches of other producers are never refused.
func (p *Partition) Peek(b record.Batch) (Peeked, error) { return Planner{Partition: p}.Peek(b) }

// Planner is Peek and FixPlan for batches that are appended with a choice of Append.Resume and Append.Retried.
type Planner struct {
	Partition *Partition
	Resume    bool
	Retried   bool
}

func (pl Planner) pending(b record.Batch) *pendingAppend {
	return &pendingAppend{seq: sequenceOf(b), resume: pl.Resume, retried: pl.Retried}
}

// Peek is Partition.Peek.
func (pl Planner) Peek(b record.Batch) (Peeked, error) {
	if b.ProducerID() < 0 {
		return Peeked{}, nil
	}
	w := &pl.Partition.appender
	known, err := w.peek(pl.pending(b))
	return known, w.confirmGap(err)
}

func (w *appender) peek(a *pendingAppend) (Peeked, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	leadership, err := w.members.lead(w.ops.append)
	if err != nil {
		return Peeked{}, err
	}
	if w.producers.duplicateOfLocked(leadership, a) != nil {
		return Peeked{Plan: w.machine.planOf(a.seq.id)}, nil // Append waits for the pending one's outcome
	}
	return w.producers.admitLocked(leadership, a)
}

// FixPlan fixes the plan of a batch's producer from this batch on, in the log, and returns when that is
// committed, and durable whatever the flush mode is: what is routed by it may be. Nothing of the batch may have
// been routed under the plan before, which only the caller knows; nor may two fix plans of one producer at a time.
// A duplicate is told as by Append, and fixes nothing. The errors and the use of ctx are Append's.
func (p *Partition) FixPlan(ctx context.Context, b record.Batch, plan string) (Appended, error) {
	return Planner{Partition: p}.FixPlan(ctx, b, plan)
}

// FixPlan is Partition.FixPlan.
func (pl Planner) FixPlan(ctx context.Context, b record.Batch, plan string) (Appended, error) {
	return pl.Partition.appender.fixPlan(ctx, pl.pending(b), plan)
}

func (w *appender) fixPlan(ctx context.Context, a *pendingAppend, plan string) (Appended, error) {
	if len(plan) > MaxPlanBytes {
		return Appended{}, errcode.New(errcode.InvalidRequest, "%s: the plan of producer %d has %d bytes, over the limit of %d",
			w.ops.append, a.seq.id, len(plan), MaxPlanBytes)
	}
	ext := entryMeta{trimTo: -1, producer: &producerPlan{id: a.seq.id, epoch: a.seq.epoch, plan: plan}}.encode()
	leave, err := w.enterAppend(ctx, &Append{}, len(ext))
	if err != nil {
		return Appended{}, err
	}
	defer leave()
	for {
		wait, fix, done, err := w.submitPlan(a, ext)
		switch {
		case err != nil || done.Duplicate:
			return done, w.confirmGap(err)
		case wait != nil:
			<-wait.done
			continue
		}
		w.settle(fix)
		w.mu.Lock()
		w.producers.untrackPlanLocked(a.seq.id, fix)
		w.mu.Unlock()
		if fix.err != nil {
			return Appended{}, fix.err
		}
		return Appended{BaseOffset: -1}, w.durable.Sync(ctx)
	}
}

// submitPlan proposes a plan, or returns what is to be waited for first: batches of the producer that were
// routed by its last plan and are pending. Between the two no batch of the producer is admitted (see submit).
func (w *appender) submitPlan(a *pendingAppend, ext []byte) (wait, fix *proposal, done Appended, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	leadership, err := w.members.lead(w.ops.append)
	if err != nil {
		return nil, nil, Appended{}, err
	}
	w.proposeOpenLocked()
	if before := w.producers.lastOfLocked(leadership, a.seq.id); before != nil {
		return before, nil, Appended{}, nil
	}
	if known, err := w.producers.admitLocked(leadership, a); err != nil || known.Duplicate {
		return nil, nil, known.Appended, err
	}
	fix = newProposal(leadership, nil, ext)
	w.proposeLocked(fix)
	w.producers.trackPlanLocked(a.seq.id, fix)
	return nil, fix, Appended{}, nil
}

// lastOfLocked is the proposal of a producer's last pending batch or plan whose outcome is not known; nil
// when there is none.
func (ps *producers) lastOfLocked(l replica.Leadership, id int64) *proposal {
	if fixing := ps.fixingLocked(l, id); fixing != nil {
		return fixing
	}
	pending := ps.pending[id]
	for i := len(pending) - 1; i >= 0; i-- {
		if pr := pending[i].proposal; !pr.over(l) {
			return pr
		}
	}
	return nil
}

// Plan is the plan of an idempotent producer; empty for none, and for a producer that is not known, or no longer. The
// errors are Position's. A majority confirms the leadership, because destinations forget the positions of a run that the
// plan does not name, and a deposed leader does not know the runs of its successor.
func (p *Partition) Plan(producerID int64) (string, error) {
	if _, err := p.membership.lead(p.ops.position); err != nil {
		return "", err
	}
	if err := p.replica.Confirm(p.ops.position); err != nil {
		return "", err
	}
	return p.machine.planOf(producerID), nil
}

// planOf is a producer's plan; empty for none.
func (m *machine) planOf(id int64) string {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	return m.state.producers[id].planned()
}

// NextSequence returns an idempotent producer's epoch and the sequence that follows its last committed batch in that
// epoch. ok is false if the partition has no batch of the epoch.
func (pl Planner) NextSequence(id int64) (epoch int16, next int32, ok bool) {
	m := &pl.Partition.machine
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	known := m.state.producers[id]
	if known == nil {
		return record.NoProducerEpoch, 0, false
	}
	return known.epoch, known.expected(), known.n > 0
}

// ProducerEpoch is the epoch of an idempotent producer whose batches are written here, -1 of one that is not known.
func (p *Partition) ProducerEpoch(id int64) int16 { return p.machine.producerEpoch(id) }

func (m *machine) producerEpoch(id int64) int16 {
	m.stateMu.RLock()
	defer m.stateMu.RUnlock()
	if known := m.state.producers[id]; known != nil {
		return known.epoch
	}
	return record.NoProducerEpoch
}
