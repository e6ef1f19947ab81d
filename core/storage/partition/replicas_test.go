package partition

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// numbered writes batches of one idempotent producer, each with a position.
type numbered struct {
	t     *testing.T
	count int
}

func (w *numbered) write(p *Partition, n int) (last record.Batch, position Position) {
	w.t.Helper()
	for range n {
		last = batchOf(w.t, 0, &record.Producer{ID: 7, BaseSequence: int32(w.count)}, fmt.Sprint(w.count)+strings.Repeat("x", 5<<10))
		w.count++
		position = OffsetPosition(fmt.Sprint("derivation/", w.count%3, "/0"), int64(w.count))
		if _, err := p.Append(w.t.Context(), Append{Data: bytes.Clone(last), Positions: []Position{position}}); err != nil {
			w.t.Fatal(err)
		}
	}
	return last, position
}

// trim writes until the log begins in the middle of the history, before its oldest snapshot.
func (w *numbered) trim(p *Partition) {
	w.t.Helper()
	for {
		w.write(p, 23)
		if err := p.Maintain(time.Now()); err != nil {
			w.t.Fatal(err)
		}
		base, _, _ := p.log.Base()
		if oldest, _, _ := p.snaps.Oldest(); base > 0 && base < oldest {
			return
		}
	}
}

// TestNewReplicaIsEqual: a replica that joins after the leader has given up a part of its records gets all
// others, byte for byte, with the same sequences and positions, and can lead.
func TestNewReplicaIsEqual(t *testing.T) {
	rs := newReplicas(t, func(c *Config) { c.SegmentBytes, c.RetentionBytes = 64<<10, 128<<10 })
	rs.found("a")
	rs.found("b")
	a := rs.lead("a")
	w := &numbered{t: t}
	w.trim(a)
	w.write(a, 5)
	c := rs.join("c")
	rs.expectEqual(a, c)
	batch, position := w.write(a, 5)
	rs.expectEqual(a, c)
	c = rs.lead("c")
	if again, err := c.Append(t.Context(), Append{Data: batch}); err != nil || !again.Duplicate || again.BaseOffset != int64(w.count-1) {
		t.Errorf("a repetition: %+v, %v", again, err)
	}
	if saved, ok, err := c.Position(t.Context(), position.Origin); err != nil || !ok || saved != position {
		t.Errorf("position %+v, %v, %v; want %+v", saved, ok, err, position)
	}
	w.write(c, 5)
	rs.expectEqual(c, a)
}

// expectEqual waits until a replica has applied what the leader has, and compares it with the leader: bounds,
// state, and the records from the leader's log start on.
func (rs *replicas) expectEqual(leader, p *Partition) {
	rs.t.Helper()
	rs.caughtUp(p, leader)
	start := leader.log.StartOffset()
	records := func(p *Partition) []byte {
		b, err := p.log.Read(nil, start, p.Bounds().HighWatermark, 64<<20)
		if err != nil {
			rs.t.Fatal(err)
		}
		return b
	}
	if want, got := records(leader), records(p); len(want) == 0 || !bytes.Equal(want, got) {
		rs.t.Errorf("there are %d bytes of records, the leader has others, %d bytes", len(got), len(want))
	}
	state := func(p *Partition) string {
		p.machine.stateMu.RLock()
		defer p.machine.stateMu.RUnlock()
		return string(p.machine.state.encode())
	}
	if state(p) != state(leader) {
		rs.t.Error("the state is another one than the leader's")
	}
}

// deposeA starts three replicas, cuts a off while it leads, with entries that it has alone, and has b lead and
// write more than a has made room for.
func (rs *replicas) deposeA() (a, b *Partition) {
	t := rs.t
	t.Helper()
	// Large entries take their time on a slow machine, and a gives up only when its lease has ended.
	rs.timing = replicatest.Timing
	for _, id := range []raft.ServerID{"a", "b", "c"} {
		rs.found(id)
	}
	a, b = rs.lead("a"), rs.all["b"]
	for i := range 10 {
		appendValues(t, a, nil, fmt.Sprint(i))
	}
	rs.caughtUp(b, a)
	rs.network.Cut("a")
	lost := make(chan error, 30)
	for i := range int64(cap(lost)) { // more than a segment
		batch := batchOf(t, 0, &record.Producer{ID: 100 + i}, "lost "+strings.Repeat("x", 20<<10))
		go func() {
			_, err := a.Append(t.Context(), Append{Data: batch, Positions: []Position{OffsetPosition(fmt.Sprint("o", i), 5)}})
			lost <- err
		}()
	}
	for range cap(lost) {
		if err := <-lost; err == nil {
			t.Error("acknowledged without a quorum")
		}
	}
	b = rs.lead("b")
	for i := range int64(3) {
		appendValues(t, b, &record.Producer{ID: 100 + i}, "new "+strings.Repeat("y", 2<<20))
	}
	return a, b
}

// TestDeposedLeaderIsEqual: what it wrote without the others is gone, and what they wrote is there.
func TestDeposedLeaderIsEqual(t *testing.T) {
	simulate(t, func(t *testing.T) {
		rs := newReplicas(t, func(c *Config) { c.SegmentBytes = 64 << 10 })
		a, b := rs.deposeA()
		rs.network.Heal("a")
		rs.expectEqual(b, a)
	})
}

// TestConflictOnFullDisk: the entries of a deposed leader are removed, and there is no space for those that
// replace them. Raft and the log go on to agree, and the replica is equal once there is space.
func TestConflictOnFullDisk(t *testing.T) {
	simulate(t, func(t *testing.T) {
		rs := newReplicas(t, func(c *Config) { c.SegmentBytes = 64 << 10 })
		faulty := vfs.NewFaulty(vfs.NewMem(), nil)
		rs.disk = func(id raft.ServerID) vfs.FS {
			if id == "a" {
				return faulty
			}
			return vfs.NewMem()
		}
		a, _ := rs.deposeA()
		leader := rs.lead("c") // it sends all of them at once
		var refused atomic.Int64
		faulty.SetHook(func(op vfs.Op) error {
			if op.Kind == vfs.OpAllocate {
				refused.Add(1)
				return syscall.ENOSPC
			}
			return nil
		})
		rs.network.Heal("a")
		replicatest.Await(t, "the disk of a is full", func() bool { return refused.Load() > 2 })
		if a.log.EndOffset() > 10 {
			t.Errorf("a ends at offset %d, with entries after the conflict: this proves nothing", a.log.EndOffset())
		}
		faulty.SetHook(nil)
		rs.expectEqual(leader, a)
		if failure := a.Failure(); failure != nil {
			t.Error(failure)
		}
	})
}

// TestReadersFollowARestoredState: the state may be ahead of the records that are committed here. Readers see
// these as they are passed, and never less than before.
func TestReadersFollowARestoredState(t *testing.T) {
	p := newReplicas(t, nil).join("c")
	s := newState()
	s.next, s.logStart = 9, 4
	if err := p.log.Reset(20, 3, 2); err != nil {
		t.Fatal(err)
	}
	m := &p.machine
	expect := func(what string, want Bounds) {
		t.Helper()
		if got := p.Bounds(); got != want {
			t.Errorf("%s: %+v, want %+v", what, got, want)
		}
	}
	restore := func() {
		t.Helper()
		if err := m.Restore(bytes.NewReader(s.encode()), 2); err != nil {
			t.Fatal(err)
		}
	}
	pass := func(base int64, values ...string) {
		t.Helper()
		if err := m.Pass([]replica.Entry{{Data: batchOf(t, base, nil, values...)}}); err != nil {
			t.Fatal(err)
		}
	}
	restore()
	expect("restored", Bounds{LogStart: 2, HighWatermark: 2})
	pass(2, "c", "d", "e")
	expect("passed", Bounds{LogStart: 4, HighWatermark: 5})
	restore()
	pass(2, "c")
	expect("restored again", Bounds{LogStart: 4, HighWatermark: 5})
	s.logStart = 1
	restore()
	expect("an older log start", Bounds{LogStart: 4, HighWatermark: 5})
	if _, err := m.Apply([]replica.Entry{{Data: batchOf(t, 9, nil, "j")}}); err != nil {
		t.Fatal(err)
	}
	expect("applied", Bounds{LogStart: 4, HighWatermark: 10})
	if err := m.Pass([]replica.Entry{{Data: []byte("no batch")}}); err == nil {
		t.Error("an entry that cannot be read is passed")
	}
}
