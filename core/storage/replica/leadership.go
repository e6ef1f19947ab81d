package replica

import "time"

// Lead is the leadership under which this replica is ready. A caller whose proposal depends on the state
// machine calls it first, then reads the state, and hands it to Propose. The error, an *errcode.Error
// about op, is why the replica takes no proposals. It costs one atomic load.
func (r *Replica) Lead(op string) (Leadership, error) {
	c := condition(r.condition.Load())
	if s := c.state(); s != Ready {
		return 0, r.refusal(op, s)
	}
	return c.leadership(), nil
}

// Epoch is the leader epoch under which this replica takes proposals: that of no other server, less than those of later
// leaders and greater than those of earlier ones. The error is Lead's.
func (r *Replica) Epoch(op string) (uint64, error) {
	if _, err := r.Lead(op); err != nil {
		return 0, err
	}
	return r.epoch.Load(), nil
}

// onLeadership is called by the group, one call at a time. Raft does not begin to lead before the call that
// ended its last leadership has returned. So Raft never leads again while the replica is still ready, or
// caught up, from the last time.
func (r *Replica) onLeadership(leads bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.caughtUp.Store(false)
	switch s := r.State(); {
	case s >= Failed: // it stays so
	case leads:
		r.toLocked(CatchingUp)
		if r.orderer != nil { // else started does it
			r.catchUpLocked(r.orderer)
		}
	case s != Follower:
		r.toLocked(Follower)
	}
}

// catchUpLocked makes the replica ready once all entries of earlier terms are applied. What the group is founded on is
// durable by then too, whatever the log's flush mode: after a power loss a relaxed log may lack entries, but it must not
// lack its beginnings.
func (r *Replica) catchUpLocked(o orderer) {
	leadership := condition(r.condition.Load()).leadership()
	r.work.Go(func() { r.catchUp(o, leadership) })
}

// leadAnew ends the leadership of a sole voter, which has not stored what it has accepted, and begins the next: what
// was accepted under the last one is out of date.
func (r *Replica) leadAnew(v *soleVoter) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.State() >= Failed || r.orderer != orderer(v) {
		return // nothing is accepted any more
	}
	r.toLocked(Follower)
	r.toLocked(CatchingUp)
	r.catchUpLocked(v)
}

// barrierPause is how long a leader waits before it proposes its barrier again. Raft refuses one without
// stepping down while a transfer of the leadership is tried.
const barrierPause = 20 * time.Millisecond

// catchUp goes on until the replica is ready or this leadership is over. Raft steps down over a barrier
// that it could not store, and a log that cannot be synced fails the replica.
func (r *Replica) catchUp(o orderer, leadership Leadership) {
	for {
		err := r.await(leadership, o.catchUp)
		if err == nil {
			err = r.stores.Log.Sync()
		}
		var epoch uint64
		if err == nil {
			epoch, err = o.epoch()
		}
		over, changed := r.ready(leadership, epoch, err == nil)
		if over {
			return
		}
		r.logger.Debug("a new leader has not caught up with its log yet", "error", err)
		select {
		case <-time.After(barrierPause):
		case <-changed:
		}
	}
}

// ready ends catching up if it has succeeded and that leadership is not over. Unless it is over now, the
// channel is closed at the next change of state.
func (r *Replica) ready(leadership Leadership, epoch uint64, succeeded bool) (over bool, changed <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if condition(r.condition.Load()) != newCondition(CatchingUp, leadership) {
		return true, nil
	}
	if succeeded {
		r.caughtUp.Store(true)
		r.epoch.Store(epoch)
		r.toLocked(Ready)
	}
	return succeeded, r.changed
}
