package partition

import (
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestAppendUnderALeadership: what was decided by the records of one leadership is not written under another.
func TestAppendUnderALeadership(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	l, err := p.Lead()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Confirm(); err != nil {
		t.Error(err)
	}
	_, err = p.Append(t.Context(), Append{Data: recordtest.Batch(t, "old"), Leadership: l + 1})
	wantCode(t, err, errcode.NotLeaderOrFollower)
	if _, err := p.Append(t.Context(), Append{Data: recordtest.Batch(t, "new"), Leadership: l}); err != nil {
		t.Error(err)
	}
	if got := values(t, p, 0); len(got) != 1 || got[0] != "new" {
		t.Errorf("written is %q", got)
	}
}
