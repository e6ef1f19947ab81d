package partition

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestDeletedRecordsStayDeleted deletes within a batch, up to the end, and before what is deleted already, with a
// start and an append behind each.
func TestDeletedRecordsStayDeleted(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	appendValues(t, p, nil, "a", "b", "c")
	appendValues(t, p, nil, "d")
	left := "abcd"
	for _, tc := range []struct{ before, start int64 }{{0, 0}, {2, 2}, {1, 2}, {4, 4}} {
		start, err := p.DeleteRecords(t.Context(), tc.before)
		if err != nil || start != tc.start {
			t.Fatalf("before %d: %d, %v; want %d", tc.before, start, err, tc.start)
		}
		r.close(p)
		p = r.open()
		if b := p.Bounds(); b.LogStart != tc.start || b.HighWatermark != 4 {
			t.Fatalf("after a start: %+v", b)
		}
		if got := strings.Join(values(t, p, tc.start), ""); got != left[tc.start:] {
			t.Errorf("left are %q", got)
		}
	}
	for _, before := range []int64{-1, 5} {
		_, err := p.DeleteRecords(t.Context(), before)
		wantCode(t, err, errcode.OffsetOutOfRange)
	}
	if at := appendValues(t, p, nil, "e").BaseOffset; at != 4 {
		t.Errorf("the next record is at %d", at)
	}
	r.close(p)
}

// TestDeletedRecordsStayDeletedWithoutPower: also where records themselves need not survive that.
func TestDeletedRecordsStayDeletedWithoutPower(t *testing.T) {
	mem := vfs.NewMem()
	r := newRig(t, mem)
	r.config.Flush = log.FlushRelaxed
	p := r.open()
	defer r.close(p)
	appendValues(t, p, nil, "a", "b", "c")
	if err := p.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := p.DeleteRecords(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	after := *r
	after.fs = mem.CrashClone(nil)
	q := after.open()
	defer after.close(q)
	if b := q.Bounds(); b != (Bounds{LogStart: 2, HighWatermark: 3}) {
		t.Errorf("after a power loss: %+v", b)
	}
}

// TestDeletedRecordsLeaveTheDisk although no retention is set and nothing comes after them.
func TestDeletedRecordsLeaveTheDisk(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	appendValues(t, p, nil, "a", strings.Repeat("x", 32<<10))
	maintain := func() {
		t.Helper()
		for range 2 { // a second time for what waits for another snapshot
			if err := p.Maintain(time.Now()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, tc := range []struct {
		before int64
		stays  bool
	}{{1, true}, {2, false}} {
		if _, err := p.DeleteRecords(t.Context(), tc.before); err != nil {
			t.Fatal(err)
		}
		maintain()
		if size := p.SizeBytes(); size > 32<<10 != tc.stays {
			t.Errorf("deleted before %d: the log has %d bytes", tc.before, size)
		}
	}
	if at := appendValues(t, p, nil, "b").BaseOffset; at != 2 {
		t.Errorf("the next record is at %d", at)
	}
}
