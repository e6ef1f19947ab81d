package replica

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestAnswersBelongToTheirEntries: Raft hands its own entries over among the commands.
func TestAnswersBelongToTheirEntries(t *testing.T) {
	f := driven(t, &listing{})
	logs := slices.Insert(commands(1, "a", "b"), 1, &raft.Log{Type: raft.LogConfiguration, Index: 2, Term: 1})
	if got, want := fmt.Sprint(f.ApplyBatch(logs)), fmt.Sprint([]any{1, nil, 2}); got != want {
		t.Errorf("the answers are %s, want %s", got, want)
	}
}

// restores is a state machine that notes up to which offset it is told that records are committed.
type restores struct {
	listing
	committed []int64
}

func (m *restores) Restore(r io.Reader, committed int64) error {
	m.committed = append(m.committed, committed)
	return m.listing.Restore(r, committed)
}

// TestRestoreSaysWhatIsCommitted: a snapshot of this replica says so itself, one with a base is told.
func TestRestoreSaysWhatIsCommitted(t *testing.T) {
	m := &restores{}
	f := driven(t, m)
	installed := baseHeader{base: base{index: 9, term: 1, offset: 70}, state: 12}
	for _, data := range []string{"own", string(installed.encode()) + "installed"} {
		if err := f.restore(5, strings.NewReader(data)); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(m.committed, []int64{-1, 70}) {
		t.Errorf("got %v", m.committed)
	}
}

// TestOldLeadershipIsToldWhatHappened: a proposal that comes after the replica has failed, or is closed, is refused for
// that, and not for the leadership that ended with it.
func TestOldLeadershipIsToldWhatHappened(t *testing.T) {
	for code, end := range map[errcode.Code]func(r *rig, p *Replica){
		errcode.StorageFailed: func(_ *rig, p *Replica) { p.Fail(errRefused) },
		errcode.ShuttingDown:  func(r *rig, p *Replica) { r.close(p) },
	} {
		r := newRig(t, vfs.NewMem())
		p := r.open()
		l, err := p.Lead("append")
		if err != nil {
			t.Fatal(err)
		}
		end(r, p)
		if _, err := p.Propose(l, Proposal{Op: "append"}); !errcode.Is(err, code) {
			t.Errorf("got %v, want %v", err, code)
		}
		if p.State() == Failed {
			r.close(p)
		}
	}
}

// TestReadyMeansDurable: what a leader begins with is durable, also in a log that is flushed later.
func TestReadyMeansDurable(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.flush = log.FlushRelaxed
	p := r.open()
	defer r.close(p)
	if last, err := r.log.LastIndex(); err != nil || last == 0 || r.log.DurableIndex() < last {
		t.Errorf("%d of %d entries are durable, %v", r.log.DurableIndex(), last, err)
	}
}

// TestSnapshotHeaderInPieces: the network decides how many bytes come at a time.
func TestSnapshotHeaderInPieces(t *testing.T) {
	l, err := log.Open(vfs.NewMem(), "data", log.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	data := string(baseHeader{base: baseAt(5), state: 7}.encode()) + "state"
	for at := range len(data) {
		file := &badSink{}
		k := &sink{file: file, s: &snapshots{log: l, r: driven(t, &listing{}).r}, meta: raft.SnapshotMeta{Index: 5, Term: 1}}
		for _, piece := range []string{data[:at], data[at:]} {
			if n, err := k.Write([]byte(piece)); n != len(piece) || err != nil {
				t.Fatalf("cut at %d: %d of %d bytes are written, %v", at, n, len(piece), err)
			}
		}
		if got := file.data.String(); got != data {
			t.Fatalf("cut at %d: the file holds %q", at, got)
		}
	}
}

// TestFailedReplicaIsNotRenewed: a failure may come while a snapshot is installed.
func TestFailedReplicaIsNotRenewed(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	p.Fail(errRefused)
	p.renew()
	if p.orderer == nil {
		t.Error("Raft is started again")
	}
	r.close(p)
}
