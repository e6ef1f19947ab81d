package partition

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestReplacedLeaderIsFenced: once a partition has heard of a new leader of a source, it takes nothing from the one before,
// also after a restart.
func TestReplacedLeaderIsFenced(t *testing.T) {
	source := startReplicas(t, replicatest.Timing, nil)
	var fences []Fence
	for _, id := range []raft.ServerID{"a", "b"} {
		f, err := source.lead(id).Fence()
		if err != nil {
			t.Fatal(err)
		}
		fences = append(fences, f)
	}
	before, now := fences[0], fences[1]
	if before.Epoch >= now.Epoch || before.Origin != now.Origin {
		t.Fatalf("the leaders write under %+v and %+v", before, now)
	}
	r := newRig(t, vfs.NewMem())
	p := r.open()
	write := func(f Fence, next int64) error {
		_, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, fmt.Sprint(next)), Positions: []Position{OffsetPosition("o", next)}, Fence: f})
		return err
	}
	if err := write(before, 1); err != nil {
		t.Fatal(err)
	}
	if at, known, err := p.Claim(t.Context(), now, "o"); err != nil || !known || at.Next != 1 {
		t.Errorf("claimed at %+v, %v, %v", at, known, err)
	}
	wantCode(t, write(before, 2), errcode.FencedLeaderEpoch)
	r.close(p)
	p = r.open()
	defer r.close(p)
	wantCode(t, write(before, 2), errcode.FencedLeaderEpoch)
	_, _, err := p.Claim(t.Context(), before, "o")
	wantCode(t, err, errcode.FencedLeaderEpoch)
	if err := write(now, 2); err != nil {
		t.Error(err)
	}
	if got := fmt.Sprint(values(t, p, 0)); got != "[1 2]" {
		t.Errorf("the records are %s", got)
	}
}

// TestNothingFollowsAClaim: what a leader has in flight when another one claims the partition is in the position that
// the claim returns, or is refused.
func TestNothingFollowsAClaim(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	for epoch := range uint64(50) {
		var writers sync.WaitGroup
		begun := make(chan struct{}, 4)
		for n := range cap(begun) {
			writers.Go(func() {
				for next := int64(1); ; next++ {
					position := OffsetPosition(fmt.Sprint(epoch, "/", n), next)
					_, err := p.Append(t.Context(), Append{Positions: []Position{position}, Fence: Fence{"leader/s", epoch}})
					if next == 1 {
						begun <- struct{}{}
					}
					if err != nil {
						wantCode(t, err, errcode.FencedLeaderEpoch)
						return
					}
				}
			})
		}
		for range cap(begun) {
			<-begun
		}
		var claimed []Position
		for n := range cap(begun) {
			at, _, err := p.Claim(t.Context(), Fence{"leader/s", epoch + 1}, fmt.Sprint(epoch, "/", n))
			if err != nil {
				t.Fatal(err)
			}
			claimed = append(claimed, at)
		}
		writers.Wait()
		for _, at := range claimed {
			if last, _, err := p.Position(t.Context(), at.Origin); err != nil || last != at {
				t.Fatalf("epoch %d: a claim found %+v, and now there is %+v, %v", epoch, at, last, err)
			}
		}
	}
}

// TestClaimWaitsForWhatIsPending: a broker claims a partition again, while what it has sent before is on its way into the log.
func TestClaimWaitsForWhatIsPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, vfs.NewMem())
		p := r.open()
		defer r.close(p)
		leadership, err := p.lead("append")
		if err != nil {
			t.Fatal(err)
		}
		pending := &pendingAppend{proposal: newProposal(leadership, nil, nil), seq: sequenced{id: -1}, positions: []Position{OffsetPosition("o", 5)}}
		p.mu.Lock()
		p.producers.trackLocked(pending)
		p.mu.Unlock()
		claimed := make(chan error, 1)
		go func() {
			_, _, err := p.Claim(t.Context(), Fence{}, "o")
			claimed <- err
		}()
		synctest.Wait()
		select {
		case err := <-claimed:
			t.Fatalf("claimed before the outcome was known: %v", err)
		default:
		}
		close(pending.proposal.done)
		p.untrack(pending)
		if err := <-claimed; err != nil {
			t.Error(err)
		}
	})
}
