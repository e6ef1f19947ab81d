package partition

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// Compaction cannot erase what a topic has uploaded before it became compacted.
func TestRemoteRecordsAreABacklogUntilTheStoreHasDeletedThem(t *testing.T) {
	r, b, p := filledTier(t)
	expect := func(when string, want bool) {
		t.Helper()
		backlog, err := BacklogOf(p.Partition, nil)
		succeeds(t, err)
		if got := backlog.Obstacle == RemoteRecords && !backlog.Since.IsZero(); got != want {
			t.Errorf("%s: the backlog is %+v, and the store has %q", when, backlog, b.names("c"))
		}
	}
	r.config.Compact, r.config.CompactWithin, r.config.Tiering = true, time.Minute, Tiering{}
	succeeds(t, p.Reconfigure(r.config), p.settle())
	expect("while the settings keep the records", true)

	b.fail(vfs.OpRemove)
	r.config.Tiering.Discards = true
	succeeds(t, p.Reconfigure(r.config))
	if p.settle() == nil || p.machine.manifest().End() > 0 {
		t.Fatal("control: the manifest must be empty, and the deletion must fail")
	}
	for range 2 * purgedRounds { // the local records are older, and would be reported first
		succeeds(t, p.Maintain(time.Now().Add(10*time.Minute)))
		_, err := p.Compact(Compaction{TableBytes: 1 << 20, Work: func(int) error { return nil }})
		succeeds(t, err)
	}
	expect("while deletions fail", true)

	r.close(p.Partition)
	b.fail(vfs.OpReadDir)
	p = openTiered(t, r, b)
	defer r.close(p.Partition)
	if p.settle() == nil {
		t.Fatal("control: the listing must fail")
	}
	expect("while a new leader cannot list the objects", true)

	b.fail()
	succeeds(t, p.settle())
	expect("after the deletion", false)
	b.fail(vfs.OpReadDir, vfs.OpRemove, vfs.OpOpen)
	_ = p.settle()
	expect("in a later outage", false)
}
