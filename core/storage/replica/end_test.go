package replica

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestOrdererEndsAfterItsAnswers: however a replica ends, its orderer goes on until everybody who has proposed
// something has had the answer, whether the entry is applied already or the state machine is slow.
func TestOrdererEndsAfterItsAnswers(t *testing.T) {
	ends := map[string]func(*Replica) error{
		"close":   (*Replica).Close,
		"discard": (*Replica).Discard,
		"fail":    func(p *Replica) error { p.Fail(errors.New("the log takes no more")); return nil },
	}
	for name, end := range ends {
		for _, stalled := range []bool{false, true} {
			what := map[bool]string{false: "applied", true: "stalled"}[stalled]
			t.Run(name+"/"+what, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { endWithProposal(t, end, stalled) }) })
		}
	}
}

// endWithProposal ends a replica while one proposal has not had its answer. It runs in a bubble, where
// synctest.Wait returns once nobody can do anything more.
func endWithProposal(t *testing.T, end func(*Replica) error, stalled bool) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	p.mu.Lock()
	watched := &watched{orderer: p.orderer}
	p.orderer = watched
	p.mu.Unlock()
	if stalled {
		r.machine.stall = make(chan struct{})
	}
	l, err := p.Lead("append")
	if err != nil {
		t.Fatal(err)
	}
	f, err := p.Propose(l, Proposal{Op: "append", Extensions: []byte("a")})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Wait() // it is applied, or the state machine has it
	ended := make(chan error, 1)
	go func() { ended <- end(p) }()
	synctest.Wait()
	if watched.closed.Load() {
		t.Errorf("the orderer has ended before the proposal has its answer")
	}
	r.release()
	if answer, err := f.Wait(); answer != 1 || err != nil {
		t.Errorf("the proposal is answered with %v, %v", answer, err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	synctest.Wait()
	if !watched.closed.Load() {
		t.Errorf("the orderer goes on after the end")
	}
}

// watched is an orderer that notes its end.
type watched struct {
	orderer
	closed atomic.Bool
}

func (o *watched) close() error {
	o.closed.Store(true)
	return o.orderer.close()
}
