package replica

import (
	"bytes"
	"errors"
	"io"
	"math/rand"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// installation is a lagging replica that is killed while it installs what the leader sends.
type installation struct {
	*members
	leader *member
	c      *member  // stopped
	disk   *vfs.Mem // c's, as it stopped
	before []byte   // c's records

	compacted bool // what c lacks was compacted, and not dropped
}

// TestCrashDuringInstallation: a follower is killed at each file system operation of the installation of a
// snapshot, and the machine may lose power then. It starts again, with its old history or at the leader's base,
// and gets everything that the leader has.
func TestCrashDuringInstallation(t *testing.T) {
	t.Parallel()
	crashDuringInstallation(t, false)
}

// TestCrashDuringInstallationOfCompacted: the same with compacted records, which must come with the snapshot or not at all.
func TestCrashDuringInstallationOfCompacted(t *testing.T) {
	t.Parallel()
	crashDuringInstallation(t, true)
}

func crashDuringInstallation(t *testing.T, compacted bool) {
	i := newInstallation(t, compacted)
	found := map[string]int{}
	for k := uint64(1); ; k++ {
		disk := i.disk.CrashClone(nil)
		err := i.install(vfs.NewFaulty(disk, nil), k)
		if err != nil && !errors.Is(err, vfs.ErrKilled) {
			t.Fatalf("operation %d: %v", k, err)
		}
		left := []*vfs.Mem{disk.CrashClone(nil), disk.CrashClone(rand.New(rand.NewSource(int64(k)))), disk}
		for n, image := range left {
			history := i.history(image)
			if found[history]++; history == "" {
				t.Fatalf("operation %d, image %d: neither the old history nor the new one", k, n)
			}
			if found[history] == 1 || err == nil {
				i.catchUp(image)
			}
		}
		if err == nil {
			break
		}
	}
	if found["old"] < 5 || found["interrupted"] < 3 || found["new"] < 1 {
		t.Errorf("crashes left %v: this proves little", found)
	}
}

func newInstallation(t *testing.T, compacted bool) *installation {
	t.Helper()
	i := &installation{members: startMembers(t, "a", "b", "c"), compacted: compacted}
	i.write(20)
	i.c = i.follower()
	i.expectEqual(i.members.leader(), i.c)
	i.before = i.c.records(0)
	i.stop(i.c)
	i.write(60)
	if i.leader = i.members.leader(); compacted {
		i.compact()
	} else {
		i.trim()
	}
	i.disk = i.c.fs.(*vfs.Mem)
	return i
}

// on is the replica with another disk, and without a connection.
func (i *installation) on(fsys vfs.FS) *member {
	m := &member{rig: newRig(i.t, fsys)}
	m.id, m.stable, m.segment = i.c.id, i.c.stable, segmentBytes
	return m
}

// install takes the leader's snapshot until the process is killed at file system operation k.
func (i *installation) install(fsys *vfs.Faulty, k uint64) error {
	i.t.Helper()
	m := i.on(fsys)
	p, err := m.start()
	if err != nil {
		i.t.Fatal(err)
	}
	defer func() { _ = errors.Join(p.Discard(), m.log.Close()) }() // the disk is gone for it
	meta, data, err := (&snapshots{Snapshots: i.leader.snapshots, log: i.leader.log, r: i.leader.r}).Open(baseID)
	if err != nil {
		i.t.Fatal(err)
	}
	defer data.Close()
	served := &snapshots{Snapshots: m.snapshots, log: m.log, r: p}
	served.runs.Store(true)
	start := fsys.Ops()
	fsys.SetHook(vfs.FailFrom(start+k, vfs.ErrKilled))
	defer func() { fsys.SetHook(vfs.FailFrom(0, vfs.ErrKilled)) }()
	sink, err := served.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, data); err != nil {
		return err
	}
	if err := sink.Close(); err != nil {
		return err
	}
	if fsys.Ops() >= start+k {
		return vfs.ErrKilled // while files were removed that nobody needs
	}
	return nil
}

// history starts a replica on what a crash left, and returns which history it has: the old one, the new one, or
// the new one after an interrupted installation. It is empty for any other.
func (i *installation) history(disk *vfs.Mem) string {
	i.t.Helper()
	m := i.on(disk)
	snapshotted := i.left(disk)
	p, err := m.start()
	if err != nil {
		i.t.Fatal(err)
	}
	defer m.close(p)
	index, term, offset := m.log.Base()
	wantIndex, wantTerm, wantOffset := i.leader.log.Base()
	last, err := m.log.LastIndex()
	switch {
	case err != nil:
		i.t.Fatal(err)
	case index == 0 && bytes.Equal(m.records(0), i.before) && !snapshotted.installed:
		return "old"
	case index == 0 && bytes.Equal(m.records(0), i.before) && i.compacted:
		return "interrupted"
	case i.compacted && !bytes.HasPrefix(i.leader.records(0), m.records(0)):
		return ""
	case index == wantIndex && term == wantTerm && offset == wantOffset && last == 0 && snapshotted.installed:
		if snapshotted.base == wantIndex {
			return "new"
		}
		return "interrupted"
	}
	return ""
}

// onDisk is what lies on a disk before a replica starts.
type onDisk struct {
	installed bool   // the leader's snapshot
	base      uint64 // of the log
}

func (i *installation) left(disk *vfs.Mem) onDisk {
	i.t.Helper()
	m := i.on(disk)
	l, s, err := m.openStores(nil)
	if err != nil {
		i.t.Fatal(err)
	}
	defer l.Close()
	newest, _, _ := s.Newest()
	base, _, _ := l.Base()
	want, _, _ := i.leader.log.Base()
	return onDisk{installed: newest == want, base: base}
}

// catchUp lets a replica go on in the group, and compares it with the leader.
func (i *installation) catchUp(disk *vfs.Mem) {
	i.t.Helper()
	m := i.on(disk)
	m.connect, m.timing = i.network.Transport(m.id), i.timing
	i.startAgain(m)
	i.write(1)
	i.expectEqual(i.leader, m)
	i.stop(m)
}
