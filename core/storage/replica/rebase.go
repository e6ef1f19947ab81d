package replica

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/group"
)

// ErrLogShort says that a log ends before the newest snapshot, which was written only after everything it speaks
// of was durable: what looks like a torn tail is damage, and records that were acknowledged are missing.
var ErrLogShort = errors.New("the end of the log is damaged")

// errRenewed is the answer to a leader whose snapshot was installed by starting Raft anew. It sends it again, and
// the log holds its base by then.
var errRenewed = errors.New("snapshot installed; Raft must restart")

// rebase empties the log, which begins anew at the base of a snapshot that is durable. From here until the
// snapshot is restored, the log begins after what the state machine has. If anything fails meanwhile, the
// replica fails, and Raft must get nothing more of the log: it would ask for what lies between, and panic.
//
// Raft remembers its last entry beside the log, and compares that with what a leader takes for the entry before
// the next. When it is the entry in place of which the leader has the base, Raft would refuse the base for ever.
// Nothing can be done about it from outside but to start Raft anew.
func (r *Replica) rebase(l RecordLog, h baseHeader) error {
	refuses := r.raft.Load().LastIndex() == h.index
	r.withheld.Store(&errUnrestored)
	reset := l.Reset
	if h.compacted {
		reset = l.Adopt
	}
	if err := reset(h.index, h.term, h.offset); err != nil {
		r.withheld.Store(nil) // the log is as before, whether it still takes entries or not
		return err
	}
	if !refuses {
		return nil
	}
	r.withheld.Store(&raft.ErrLogNotFound) // this Raft ends in order; until then it stores and applies nothing
	r.renew()
	return errRenewed
}

// renew ends Raft and starts it again, as if the process had been started again, in a goroutine of its own: it is
// called on one of Raft's. The replica does not lead.
func (r *Replica) renew() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.State() >= Failed || r.orderer == nil {
		return
	}
	old := r.orderer
	r.orderer = nil // until it is started, as before the first start
	r.ending.Go(func() {
		err := old.close()
		if err == nil {
			err = r.start()
		}
		if err != nil {
			r.Fail(fmt.Errorf("restart Raft after a snapshot was installed: %w", err))
		}
	})
}

// reconcile compares the newest snapshot with the log before anything relies on them. A snapshot with a base that
// the log does not hold was installed just before a crash: the log is emptied now. But when records before the base came
// with it, they are gone with the crash, and so must be the snapshot: the replica goes on with what it had, and the leader
// sends them again. It also refuses a log that ends before its newest snapshot, or begins after it.
func (r *Replica) reconcile(l RecordLog) error {
	list, err := r.stores.Snapshots.List()
	if err != nil {
		return err
	}
	begins, newest := baseOf(l), &raft.SnapshotMeta{}
	if len(list) > 0 {
		newest = list[0]
	}
	if begins.index > newest.Index {
		return fmt.Errorf("log begins after index %d, snapshot ends at %d: %w", begins.index, newest.Index, group.ErrHistoryGap)
	}
	if newest.Index == 0 {
		return nil
	}
	_, data, err := r.stores.Snapshots.Open(newest.ID)
	if err != nil {
		return err
	}
	h, installed, _, err := readBaseHeader(data)
	if err := errors.Join(err, data.Close()); err != nil {
		return fmt.Errorf("read snapshot %s: %w", newest.ID, err)
	}
	if installed {
		holds, err := h.in(l)
		if err != nil || holds {
			return err
		}
		if h.compacted {
			r.logger.Info("a crash interrupted the installation of a snapshot: the replica keeps its previous state", "index", h.index)
			if err := r.stores.Snapshots.Discard(newest.ID); err != nil {
				return err
			}
			return r.reconcile(l)
		}
		r.logger.Info("a crash interrupted the installation of a snapshot: the log restarts after the snapshot", "index", h.index)
		return l.Reset(h.index, h.term, h.offset)
	}
	last, err := l.LastIndex()
	if last = max(last, begins.index); err != nil || last >= newest.Index {
		return err
	}
	return fmt.Errorf("%w: it ends at raft index %d, but a snapshot proves that index %d was durable; verify the "+
		"log to locate the damage; restore the last segment file from a backup", ErrLogShort, last, newest.Index)
}
