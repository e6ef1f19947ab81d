package partition

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestCloseWaitsForAppends: those that were admitted before are written and answered, also where they wait in a
// proposal that Raft has not got yet.
func TestCloseWaitsForAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, vfs.NewMem())
		p := r.open()
		release := holdSlots(p)
		defer release()
		const appends = 5
		answers := make(chan error, appends)
		openProposal(t, p)
		for i := range appends {
			go func() {
				_, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, fmt.Sprint(i))})
				answers <- err
			}()
		}
		synctest.Wait() // all have joined, and nobody can do anything more
		closed := make(chan error, 1)
		go func() { closed <- p.Close() }()
		synctest.Wait()
		if s := p.replica.State(); s != replica.Ready || p.life.now() != closing {
			t.Errorf("while appends wait the partition is %v, its replica %v", p.life.now(), s)
		}
		_, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, "late")})
		wantCode(t, err, errcode.ShuttingDown)
		release()
		for range appends {
			if err := <-answers; err != nil {
				t.Errorf("an append that was admitted before: %v", err)
			}
		}
		if err := <-closed; err != nil {
			t.Error(err)
		}
		p = r.open()
		defer r.close(p)
		if got := len(values(t, p, 0)); got != appends {
			t.Errorf("%d of %d records are there", got, appends)
		}
	})
}

// pausedRename pauses the renames to a file name until resume is closed.
type pausedRename struct {
	vfs.FS
	name           string
	paused, resume chan struct{}
}

func (f pausedRename) Rename(from, to string) error {
	if path.Base(to) == f.name {
		select {
		case f.paused <- struct{}{}:
		case <-f.resume:
		}
		<-f.resume
	}
	return f.FS.Rename(from, to)
}

// TestEndWaitsForRetention: retention must not write to a directory that is being removed, or that another log uses.
func TestEndWaitsForRetention(t *testing.T) {
	ends := map[string]func(*Partition) error{"Close": (*Partition).Close, "Delete": (*Partition).Delete, "Leave": (*Partition).Leave}
	for name, end := range ends {
		synctest.Test(t, func(t *testing.T) {
			fsys := pausedRename{vfs.NewMem(), "log.start", make(chan struct{}), make(chan struct{})}
			p := newRig(t, fsys).open()
			appendValues(t, p, nil, "a", strings.Repeat("x", 32<<10))
			if _, err := p.DeleteRecords(t.Context(), 2); err != nil {
				t.Fatal(err)
			}
			maintained, ended := make(chan error, 1), make(chan error, 1)
			go func() { maintained <- p.Maintain(time.Now()) }()
			<-fsys.paused
			go func() { ended <- end(p) }()
			synctest.Wait()
			if len(ended) > 0 {
				t.Errorf("%s returned during retention", name)
			}
			close(fsys.resume)
			if err := errors.Join(<-maintained, <-ended, p.log.Failed()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// TestWithdrawnReplicaRefersToTheOthers: the broker keeps running, and repeats such requests at the leader.
func TestWithdrawnReplicaRefersToTheOthers(t *testing.T) {
	p := newRig(t, vfs.NewMem()).open()
	if err := p.Withdraw(); err != nil {
		t.Fatal(err)
	}
	_, err := p.Fetch(nil, 0, 1)
	wantCode(t, err, errcode.NotLeaderOrFollower)
	_, err = p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, "a")})
	wantCode(t, err, errcode.NotLeaderOrFollower)
}
