package partition

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

var forgetting = Compaction{TableBytes: 1 << 10, Work: func(int) error { return nil }}

// TestRestoreRecoversForgottenAborts: a follower that keeps its uncompacted log must not expose aborted records.
func TestRestoreRecoversForgottenAborts(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	defer r.close(p)
	var states [][]byte
	for epoch, value := range []string{"aborted", "kept", "aborted", "aborted"} {
		in := record.Transaction{ProducerID: 7, Epoch: int16(epoch)}
		succeeds(t, appendIn(t, p, in, "k="+value))
		states = append(states, p.machine.state.encode())
		succeeds(t, mark(t, p, in, value == "kept"))
	}
	const base = 6
	p.machine.state.forgetAborted(base)
	leader := p.machine.state.encode()
	for i, applied := range states {
		succeeds(t, p.machine.Restore(bytes.NewReader(applied), -1), p.machine.Restore(bytes.NewReader(leader), base))
		if got := readable(t, p, 1); !slices.Equal(got, []string{"kept"}) || p.machine.abortedCount() != 3 {
			t.Errorf("state %d: read %q with %d aborted transactions", i, got, p.machine.abortedCount())
		}
	}
}

func TestRetentionStopsAtTheLastStableOffset(t *testing.T) {
	for name, limit := range map[string]func(*Config){
		"size": func(c *Config) { c.RetentionBytes = 64 << 10 },
		"age":  func(c *Config) { c.RetentionAge = time.Minute },
	} {
		r, c := newRig(t, vfs.NewMem()), &clocks{wall: time.Now()}
		r.uptime, r.config.SegmentBytes = c.uptime, 64<<10
		limit(&r.config)
		p, in := r.open(), record.Transaction{ProducerID: 7}
		logStart := func() int64 {
			for range 5 {
				c.pass(time.Minute)
				succeeds(t, p.Maintain(c.wall))
			}
			return p.Bounds().LogStart
		}
		appendValues(t, p, nil, "before")
		succeeds(t, appendIn(t, p, in, "k=open"))
		for range 10 {
			appendValues(t, p, nil, strings.Repeat("x", 30<<10))
		}
		if got := logStart(); got != 1 {
			t.Errorf("%s: the log starts at %d, the open transaction at 1", name, got)
		}
		_, err := p.DeleteRecords(t.Context(), 2)
		wantCode(t, err, errcode.OffsetOutOfRange)
		succeeds(t, mark(t, p, in, true))
		if got := logStart(); got <= 1 {
			t.Errorf("%s: the log still starts at %d after the commit", name, got)
		}
		r.close(p)
	}
}
