package partition

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestDurableIsAMajoritys: under the relaxed flush mode the leader's own disk says nothing about the group's records. What
// Sync has made durable is there on two of three replicas after a power loss.
func TestDurableIsAMajoritys(t *testing.T) {
	rs := newReplicas(t, func(c *Config) { c.Flush = log.FlushRelaxed })
	disks := map[raft.ServerID]*vfs.Mem{}
	rs.disk = func(id raft.ServerID) vfs.FS {
		disks[id] = vfs.NewMem()
		return disks[id]
	}
	for _, id := range []raft.ServerID{"a", "b", "c"} {
		rs.found(id)
	}
	a := rs.lead("a")
	appendValues(t, a, nil, "1", "2", "3")
	if err := a.log.Sync(); err != nil {
		t.Fatal(err)
	}
	if end := a.DurableEnd(); end != 0 {
		t.Errorf("durable up to %d by the leader's disk alone", end)
	}
	if err := a.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if end := a.DurableEnd(); end != 3 {
		t.Errorf("durable up to %d after a sync, want 3", end)
	}
	have := 0
	for id, disk := range disks {
		left, err := log.Open(disk.CrashClone(nil), "data/0", log.Options{})
		if err != nil {
			t.Fatalf("%s: %v", id, err)
		}
		if left.EndOffset() == 3 {
			have++
		}
		if err := left.Close(); err != nil {
			t.Error(err)
		}
	}
	if have < 2 {
		t.Errorf("%d replicas have the records after a power loss", have)
	}
}
