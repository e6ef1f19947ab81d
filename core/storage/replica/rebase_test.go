package replica

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/log"
)

// segmentBytes lets a log roll after a dozen entries.
const segmentBytes = 16 << 10

// startMembers starts voters whose logs roll soon. The group has three, and the first one leads.
func startMembers(t *testing.T, ids ...raft.ServerID) *members {
	t.Helper()
	ms := &members{t: t, network: replicatest.New("a", "b", "c"), segment: segmentBytes, timing: replicatest.Patient}
	for _, id := range ids {
		ms.found(id)
	}
	ms.elect(ms.all[0])
	ms.begin()
	return ms
}

// write has the leader write n commands, each with a record.
func (ms *members) write(n int) {
	ms.t.Helper()
	for range n {
		ms.written++
		p := Proposal{Op: "append", Data: recordtest.Opaque(1, 1, 1000, byte(ms.written)), Extensions: fmt.Append(nil, ms.written)}
		wait(ms.t, "a command", func() bool {
			_, err := ms.leader().r.Execute(ms.t.Context(), p)
			return err == nil
		})
	}
}

// trim has the leader write, and drop all that its oldest snapshot includes. Its log then begins in the middle
// of the history, and its oldest snapshot includes some of the entries that are left.
func (ms *members) trim() *member {
	ms.t.Helper()
	leader := ms.leader()
	for {
		ms.write(23)
		if err := leader.r.Snapshot(); err != nil {
			ms.t.Fatal(err)
		}
		oldest, _, _ := leader.snapshots.Oldest()
		if _, err := leader.log.Retain(log.Retention{MaxBytes: 1}, oldest); err != nil {
			ms.t.Fatal(err)
		}
		newest, _, _ := leader.snapshots.Newest()
		if base, _, _ := leader.log.Base(); base > 0 && base < oldest && oldest < newest {
			return leader
		}
	}
}

// records are those of a log from an offset on.
func (m *member) records(offset int64) []byte {
	m.t.Helper()
	out, err := m.log.Read(nil, offset, m.log.EndOffset(), 64<<20)
	if err != nil {
		m.t.Fatal(err)
	}
	return out
}

// expectEqual waits until a follower has everything, and compares it with the leader: the state, and the
// retained records byte for byte.
func (ms *members) expectEqual(leader, follower *member) {
	ms.t.Helper()
	wait(ms.t, string(follower.id)+" has everything", func() bool {
		want, err := leader.log.LastIndex()
		got, err2 := follower.log.LastIndex()
		return errors.Join(err, err2) == nil && got == want && follower.machine.text() == leader.machine.text()
	})
	start := leader.log.StartOffset()
	if follower.log.StartOffset() > start {
		ms.t.Fatalf("%s begins at offset %d, the leader at %d", follower.id, follower.log.StartOffset(), start)
	}
	ms.expectRecords(leader, follower, start)
}

// expectRecords compares the records of two members byte for byte.
func (ms *members) expectRecords(leader, follower *member, start int64) {
	ms.t.Helper()
	if want, got := leader.records(start), follower.records(start); len(want) == 0 || !bytes.Equal(want, got) {
		ms.t.Errorf("%s has %d bytes of records from offset %d on, the leader has others, %d bytes", follower.id, len(got), start, len(want))
	}
}

// TestEmptyReplicaGetsTheRetainedRecords: a new replica gets every record that the leader still has, although
// the leader's snapshots include many of them.
func TestEmptyReplicaGetsTheRetainedRecords(t *testing.T) {
	ms := startMembers(t, "a", "b")
	ms.write(60)
	leader := ms.trim()
	c := ms.prepare("c")
	c.join = true
	ms.add(c)
	ms.expectEqual(leader, c)
	if c.machine.passed == 0 || c.machine.restored != 1 {
		t.Errorf("it restored %d snapshots and passed %d entries", c.machine.restored, c.machine.passed)
	}
	ms.write(10)
	ms.expectEqual(leader, c)
	if err := c.r.Snapshot(); err != nil {
		t.Fatal(err)
	}
	if newest, _, _ := c.snapshots.Newest(); newest < c.r.applied.Load() {
		t.Errorf("it takes no snapshots: the newest is at %d", newest)
	}
	ms.stop(c)
	ms.startAgain(c)
	ms.write(10)
	ms.expectEqual(leader, c)
	ms.elect(c)
	ms.write(10)
	ms.expectEqual(c, leader)
}

// TestLaggingReplicaGetsTheRetainedRecords: a replica that was away while the leader dropped what it lacks.
func TestLaggingReplicaGetsTheRetainedRecords(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(20)
	c := ms.follower()
	ms.expectEqual(ms.leader(), c)
	if err := c.r.Snapshot(); err != nil {
		t.Fatal(err)
	}
	ms.network.Cut(c.id)
	ms.write(60)
	leader := ms.trim()
	ms.network.Heal(c.id)
	ms.expectEqual(leader, c)
	if c.machine.restored != 1 || c.machine.passed == 0 {
		t.Errorf("it restored %d snapshots and passed %d entries", c.machine.restored, c.machine.passed)
	}
	ms.write(10)
	ms.expectEqual(leader, c)
	ms.elect(c) // its own snapshot, which is older than its log by now, is of no use to others
	ms.write(1)
	if err := ms.sendBase(c, leader); err != nil {
		t.Error(err)
	}
	if want, got := ms.baseOf(leader), ms.baseOf(c); want.base != got.base || want.state != got.state {
		t.Errorf("what it got as %+v it sends as %+v", want, got)
	}
	ms.expectEqual(c, leader)
}

// baseOf is the header of what a member sends.
func (ms *members) baseOf(m *member) baseHeader {
	ms.t.Helper()
	_, data, err := (&snapshots{Snapshots: m.snapshots, log: m.log, r: m.r}).Open(baseID)
	if err != nil {
		ms.t.Fatal(err)
	}
	defer data.Close()
	h, _, _, err := readBaseHeader(data)
	if err != nil {
		ms.t.Fatal(err)
	}
	return h
}

// sendBase has the leader send its base snapshot to a follower, once.
func (ms *members) sendBase(leader, to *member) error {
	ms.t.Helper()
	served := &snapshots{Snapshots: leader.snapshots, log: leader.log, r: leader.r}
	meta, data, err := served.Open(baseID)
	if err != nil {
		ms.t.Fatal(err)
	}
	defer data.Close()
	return ms.network.Install(leader.id, to.id, requestOf(leader, meta), data)
}

func requestOf(leader *member, meta *raft.SnapshotMeta) raft.InstallSnapshotRequest {
	return raft.InstallSnapshotRequest{
		SnapshotVersion: meta.Version, Term: leader.r.raft.Load().CurrentTerm(), LastLogIndex: meta.Index, LastLogTerm: meta.Term,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex, Size: meta.Size,
	}
}

// TestReplicaAheadOfTheSnapshotKeepsItsLog: a leader that has lost count of a follower may send it a snapshot of
// what it has. It must lose nothing, apply nothing twice, and go on.
func TestReplicaAheadOfTheSnapshotKeepsItsLog(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(60)
	leader, c := ms.trim(), ms.follower()
	ms.expectEqual(leader, c)
	for range 2 { // snapshots of its own that are newer than the one that comes
		ms.write(1)
		ms.expectEqual(leader, c)
		if err := c.r.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	first, err := c.log.FirstIndex()
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := ms.sendBase(leader, c); err != nil {
			t.Fatal(err)
		}
		ms.write(3)
		ms.expectEqual(leader, c)
	}
	if now, err := c.log.FirstIndex(); err != nil || now != first {
		t.Errorf("its log began at %d, and begins at %d now, %v", first, now, err)
	}
	ms.stop(c)
	ms.startAgain(c)
	ms.expectEqual(leader, c)
}

// TestConflictBehindTheBase: entries that were never committed lie where the leader's log begins. Raft on the
// follower keeps its old last entry in mind, before the base, at it or after it.
func TestConflictBehindTheBase(t *testing.T) {
	t.Parallel()
	for name, beyond := range map[string]int64{"before": -3, "at": 0, "after": 3} {
		t.Run(name, func(t *testing.T) {
			ms := startMembers(t, "a", "b", "c")
			ms.write(5)
			c := ms.follower()
			ms.expectEqual(ms.leader(), c)
			ms.stop(c)
			ms.elect(ms.follower()) // entries of another term follow
			ms.write(60)
			leader := ms.trim()
			base, _, _ := leader.log.Base()
			ms.diverge(c, uint64(int64(base)+beyond))
			ms.startAgain(c)
			ms.expectEqual(leader, c)
			ms.write(10)
			ms.expectEqual(leader, c)
			ms.elect(c)
			ms.write(3)
			ms.expectEqual(c, leader)
		})
	}
}

// diverge gives a member that is stopped entries of its last term up to an index.
func (ms *members) diverge(m *member, to uint64) {
	ms.t.Helper()
	l, err := log.Open(m.fs, "data", log.Options{SegmentBytes: m.segment})
	if err != nil {
		ms.t.Fatal(err)
	}
	last, err := l.LastIndex()
	if err != nil {
		ms.t.Fatal(err)
	}
	var entry raft.Log
	if err := l.GetLog(last, &entry); err != nil {
		ms.t.Fatal(err)
	}
	for index := last + 1; index <= to; index++ {
		lost := &raft.Log{Index: index, Term: entry.Term, Type: raft.LogCommand, Data: recordtest.Opaque(1, 1, 500, 'x'), Extensions: []byte("lost")}
		if err := l.StoreLog(lost); err != nil {
			ms.t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		ms.t.Fatal(err)
	}
}
