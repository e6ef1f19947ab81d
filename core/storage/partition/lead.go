package partition

import (
	"context"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica"
)

// Lead is the leadership under which the partition takes writes here, for who decides by its records what is to be written:
// see Append.Leadership. The error is why it takes none.
func (m *membership) Lead() (replica.Leadership, error) { return m.lead("lead " + m.name) }

// Confirm returns nil if this broker leads the partition and a majority of the replicas has said so since the call. What
// was acknowledged before, by whatever broker, can be read here then.
func (m *membership) Confirm() error {
	if _, err := m.Lead(); err != nil {
		return err
	}
	return m.replica.Confirm("lead " + m.name)
}

// ConfirmReads is Confirm that also waits until the leader can read what any follower has served. A follower can apply a
// committed entry before the leader does.
func ConfirmReads(ctx context.Context, p *Partition) error {
	if _, err := p.Lead(); err != nil {
		return err
	}
	return p.replica.ReadBarrier(ctx, "lead "+p.name)
}

// WaitReady returns when the partition takes writes here: this broker leads its group and has applied
// everything that was written in earlier terms.
func (m *membership) WaitReady(ctx context.Context) error { return m.replica.WaitReady(ctx) }

// Leads reports whether the partition takes writes here, as far as this broker knows.
func (m *membership) Leads() bool { return m.replica.State() == replica.Ready }

// lead is the leadership under which the partition takes writes here, or why it does not.
func (m *membership) lead(op string) (replica.Leadership, error) {
	if s := m.life.now(); s != serving {
		return 0, m.refusal(op, s)
	}
	return m.replica.Lead(op)
}

// refusal is why nothing is written, or read, in a state.
func (m *membership) refusal(op string, s lifeState) *errcode.Error {
	switch {
	case s >= deleting:
		return errcode.New(errcode.UnknownTopicOrPartition, "%s: the topic has been deleted", op)
	case s >= closing && m.leaving.Load():
		return errcode.New(errcode.NotLeaderOrFollower, "%s: this broker's replica is being removed; retry", op)
	case s >= closing:
		return errcode.New(errcode.ShuttingDown, "%s: the broker is shutting down; retry in a moment", op)
	}
	return m.replica.Failure()
}

// Failure is why the partition takes no writes until it is opened again, nil when it has not failed.
func (m *membership) Failure() error {
	if failure := m.replica.Failure(); failure != nil {
		return failure
	}
	return nil
}
