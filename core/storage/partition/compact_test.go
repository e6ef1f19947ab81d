package partition

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// table writes to a compacted partition, and knows what its last values are.
type table struct {
	t      *testing.T
	count  int32
	last   map[string]string
	newest record.Batch
}

// write has an idempotent producer write n batches, each with a changed key and a deleted one.
func (w *table) write(p *Partition, n int) {
	w.t.Helper()
	for range n {
		key, gone, value := fmt.Sprint(w.count%7), fmt.Sprint("d", w.count%5), fmt.Sprint(w.count)+strings.Repeat("x", 3<<10)
		records := recordtest.Pairs(key+"="+value, gone+"=")
		records[1].Value = nil
		if w.count%2 == 0 {
			records[1].Value = []byte("there")
		}
		w.newest = recordtest.Build(w.t, record.BuilderOptions{Producer: &record.Producer{ID: 7, BaseSequence: 2 * w.count}}, records...)
		if _, err := p.Append(w.t.Context(), Append{Data: bytes.Clone(w.newest)}); err != nil {
			w.t.Fatal(err)
		}
		if w.last[key] = value; records[1].Value == nil {
			delete(w.last, gone)
		} else {
			w.last[gone] = "there"
		}
		w.count++
	}
}

// check reads a partition as a consumer does, from an offset on, and compares what that knows in the end.
func (w *table) check(p *Partition) {
	w.t.Helper()
	got := map[string]string{}
	for next := int64(0); next < p.Bounds().HighWatermark; {
		f, err := p.Fetch(nil, next, 8<<10)
		if err != nil {
			w.t.Fatal(err)
		}
		if f.Next <= next {
			w.t.Fatalf("the fetch at %d of %d ends at %d", next, p.Bounds().HighWatermark, f.Next)
		}
		next = f.Next
		for _, r := range recordtest.Read(w.t, f.Batches) {
			if got[string(r.Key)] = string(r.Value); r.Value == nil {
				delete(got, string(r.Key))
			}
		}
	}
	if !maps.Equal(got, w.last) {
		w.t.Errorf("the last values are those of %d keys, want %d, or others", len(got), len(w.last))
	}
}

func compactedConfig(c *Config) { c.SegmentBytes, c.Compact = 64<<10, true }

// compact does what the broker does, until a part of the log is compacted.
func (w *table) compact(p *Partition) log.Compacted {
	w.t.Helper()
	before, _, _ := p.log.Base()
	for {
		w.write(p, 30)
		if err := p.Maintain(time.Now()); err != nil {
			w.t.Fatal(err)
		}
		done, err := p.Compact(Compaction{TableBytes: 1 << 10, Work: func(int) error { return nil }})
		if err != nil {
			w.t.Fatal(err)
		}
		if base, _, _ := p.log.Base(); base > before {
			return done
		}
	}
}

// TestCompactedPartition: consumers learn the last values, and an idempotent producer's batches are known although their
// records are gone, before and after a restart.
func TestCompactedPartition(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	compactedConfig(&r.config)
	p, w := r.open(), &table{t: t, last: map[string]string{}}
	w.write(p, 50)
	if done := w.compact(p); done.Records == 0 || done.Written > done.Read/2 {
		t.Errorf("%+v", done)
	}
	for range 3 {
		w.check(p)
		w.compact(p)
		bounds := p.Bounds()
		r.close(p)
		p = r.open()
		if b := p.Bounds(); b != bounds || b.LogStart != 0 {
			t.Errorf("bounds %+v after a restart, %+v before", b, bounds)
		}
		if again, err := p.Append(t.Context(), Append{Data: w.newest}); err != nil || !again.Duplicate {
			t.Errorf("a repetition: %+v, %v", again, err)
		}
	}
	if at, err := p.OffsetForTime(t.Context(), time.UnixMilli(math.MaxInt64/2)); err != nil || at != p.Bounds().HighWatermark {
		t.Errorf("the far future is at %d: %v", at, err)
	}
	r.close(p)
}

// TestCompactedEndOfALog: where nothing is left at the end, readers come to the high watermark, and what follows has the next
// offset.
func TestCompactedEndOfALog(t *testing.T) {
	r, c := newRig(t, vfs.NewMem()), &clocks{wall: time.Now()}
	r.uptime = c.uptime
	compactedConfig(&r.config)
	p := r.open()
	records := recordtest.Pairs("a=1", "a=", "b=1", "b=")
	records[1].Value, records[3].Value = nil, nil
	if _, err := p.Append(t.Context(), Append{Data: recordtest.Build(t, record.BuilderOptions{}, records...)}); err != nil {
		t.Fatal(err)
	}
	for range 5 * 24 {
		c.pass(time.Hour)
		if err := p.Maintain(c.wall); err != nil {
			t.Fatal(err)
		}
		if _, err := p.Compact(Compaction{TableBytes: 1 << 10, Work: func(int) error { return nil }}); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		for offset := range int64(4) {
			if f, err := p.Fetch(nil, offset, 1<<10); err != nil || len(f.Batches) > 0 || f.Next != 4 {
				t.Errorf("at %d there are %d bytes, the next offset is %d: %v", offset, len(f.Batches), f.Next, err)
			}
		}
		r.close(p)
		p = r.open()
	}
	defer r.close(p)
	if done := appendValues(t, p, nil, "new"); done.BaseOffset != 4 {
		t.Errorf("the next record is at offset %d", done.BaseOffset)
	}
}

// TestCompactedReplicas: one that joins after the leader has compacted its log gets what is left, with the same state, and each
// goes on compacting by itself: consumers learn the same from all.
func TestCompactedReplicas(t *testing.T) {
	rs := newReplicas(t, compactedConfig)
	rs.found("a")
	rs.found("b")
	a, w := rs.lead("a"), &table{t: t, last: map[string]string{}}
	w.write(a, 30)
	w.compact(a)
	c := rs.join("c")
	rs.expectEqual(a, c)
	w.check(c)
	w.write(a, 30)
	for _, p := range rs.all {
		rs.caughtUp(p, a)
		for range 2 {
			if err := p.Maintain(time.Now()); err != nil {
				t.Fatal(err)
			}
			if _, err := p.Compact(Compaction{TableBytes: 1 << 10, Work: func(int) error { return nil }}); err != nil {
				t.Fatal(err)
			}
		}
		w.check(p)
	}
	c = rs.lead("c")
	w.write(c, 5)
	for _, p := range rs.all {
		rs.caughtUp(p, c)
		w.check(p)
	}
}
