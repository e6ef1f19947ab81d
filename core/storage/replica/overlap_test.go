package replica

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// steppedFS reports appends and holds each sync of a segment until the test gives its result.
type steppedFS struct {
	vfs.FS
	stepping atomic.Bool
	wrote    chan struct{}
	syncing  chan struct{}
	result   chan error
}

func (s *steppedFS) Create(name string) (vfs.File, error) {
	f, err := s.FS.Create(name)
	return steppedFile{f, s}, err
}

type steppedFile struct {
	vfs.File
	fs *steppedFS
}

func (f steppedFile) WritevAt(bufs [][]byte, pos int64) (int, error) {
	n, err := f.File.WritevAt(bufs, pos)
	if f.fs.stepping.Load() {
		f.fs.wrote <- struct{}{}
	}
	return n, err
}

func (f steppedFile) SyncData() error {
	if f.fs.stepping.Load() {
		f.fs.syncing <- struct{}{}
		if err := <-f.fs.result; err != nil {
			return err
		}
	}
	return f.File.SyncData()
}

// TestSoleVoterWritesDuringItsSync: an entry that was written ahead is neither applied nor acknowledged before a sync of
// its own has succeeded.
func TestSoleVoterWritesDuringItsSync(t *testing.T) {
	for _, failure := range []error{nil, syscall.EIO} {
		disk := &steppedFS{FS: vfs.NewMem(), wrote: make(chan struct{}), syncing: make(chan struct{}), result: make(chan error)}
		r := newRig(t, disk)
		r.raft = false
		p := r.open()
		send := func(command string, size int) <-chan error {
			answer := make(chan error, 1)
			l, leadErr := p.Lead("append")
			f, err := p.Propose(l, Proposal{Op: "append", Data: recordtest.Opaque(1, 1, size, 1), Extensions: []byte(command)})
			if err := errors.Join(leadErr, err); err != nil {
				t.Fatal(err)
			}
			go func() {
				_, err := f.Wait()
				answer <- err
			}()
			return answer
		}
		applied := func(want string) {
			t.Helper()
			if got := r.machine.text(); got != want {
				t.Errorf("the state is %q, want %q", got, want)
			}
		}
		if err := <-send("a", 8*overlapBytes); err != nil { // creates a segment that holds the others too
			t.Fatal(err)
		}
		disk.stepping.Store(true)
		b := send("b", overlapBytes)
		<-disk.wrote
		<-disk.syncing
		c := send("c", overlapBytes)
		<-disk.wrote
		applied("a")
		disk.result <- nil
		if err := <-b; err != nil {
			t.Fatal(err)
		}
		<-disk.syncing
		d := send("d", 10)
		<-disk.wrote
		applied("a,b")
		disk.stepping.Store(false)
		disk.result <- failure
		if failure == nil {
			if err := errors.Join(<-c, <-d); err != nil {
				t.Fatal(err)
			}
			applied("a,b,c,d")
			p = r.reopen(p)
			applied("a,b,c,d")
			r.close(p)
			continue
		}
		wantCode(t, <-c, errcode.StorageFailed)
		wantCode(t, <-d, errcode.StorageFailed)
		applied("a,b")
		_ = p.Close()
		_ = r.log.Close()
	}
}
