package partition

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func openLinked(t *testing.T) (*rig, *Partition, Copier) {
	r := newRig(t, vfs.NewMem())
	r.config.Link = "old"
	p := r.open()
	t.Cleanup(func() { r.close(p) })
	c, err := NewCopier(p)
	succeeds(t, err)
	return r, p, c
}

// copied is a gap, followed by one batch.
func copied(t *testing.T, from, gap int64, values ...string) Copied {
	data := append(record.AppendGap(nil, gap), recordtest.Batch(t, values...)...)
	return Copied{Data: data, From: from, To: from + gap + int64(len(values)), Note: values[0]}
}

func TestCopiesKeepTheirOffsets(t *testing.T) {
	r, p, c := openLinked(t)
	const far = 5 << 31 // takes several batches
	succeeds(t, c.Append(t.Context(), copied(t, 0, 3, "a", "b")), c.Append(t.Context(), copied(t, 5, far, "c")))
	r.close(p)
	p = r.open()
	defer r.close(p)
	for name, fetch := range map[string]func([]byte, int64, int) (Fetched, error){"consumer": p.Fetch, "derivation": p.FetchDurable} {
		f, err := fetch(nil, 0, 1<<20)
		succeeds(t, err)
		var bases []int64
		for b := range record.All(f.Batches) {
			bases = append(bases, b.BaseOffset())
		}
		if !slices.Equal(bases, []int64{3, 5 + far}) || f.Next != 6+far {
			t.Errorf("a %s gets batches at %v, and continues at %d", name, bases, f.Next)
		}
	}
	c, err := NewCopier(p)
	if bounds, note := c.State(); err != nil || bounds.HighWatermark != 6+far || note != "c" {
		t.Errorf("after a restart: %+v, note %q, %v", bounds, note, err)
	}
}

func TestOnlyOneCopyGetsAnOffset(t *testing.T) {
	_, p, c := openLinked(t)
	for round := range 50 {
		bounds, _ := c.State()
		var racers sync.WaitGroup
		var written atomic.Int32
		for n := range 4 { // of different lengths, as after different fetches
			entry := copied(t, bounds.HighWatermark, int64(n), "x")
			racers.Go(func() {
				if err := c.Append(t.Context(), entry); err == nil {
					written.Add(1)
				} else if !errors.Is(err, ErrOtherOffset) {
					t.Error(err)
				}
			})
		}
		racers.Wait()
		if got := values(t, p, 0); written.Load() != 1 || len(got) != round+1 {
			t.Fatalf("round %d: %d appends succeeded, and the log has %d records", round, written.Load(), len(got))
		}
	}
	bounds, _ := c.State()
	if err := c.Append(t.Context(), copied(t, bounds.HighWatermark+1, 0, "x")); !errors.Is(err, ErrOtherOffset) {
		t.Errorf("an append beyond the end: %v", err)
	}
}

func TestLinkedPartitionHasOneWriter(t *testing.T) {
	r, p, c := openLinked(t)
	succeeds(t, c.Append(t.Context(), copied(t, 0, 0, "a", "b")))
	_, err := p.Append(t.Context(), Append{Data: recordtest.Batch(t, "local")})
	wantCode(t, err, errcode.TopicReadOnly)
	wantCode(t, appendIn(t, p, record.Transaction{ProducerID: 7}, "k=v"), errcode.TopicReadOnly)
	succeeds(t, mark(t, p, record.Transaction{ProducerID: 7}, true)) // a transaction from before a failback must be able to end
	if end := p.Bounds().HighWatermark; end != 2 {
		t.Errorf("a marker without records moved the end to %d", end)
	}
	_, err = p.DeleteRecords(t.Context(), 1)
	wantCode(t, err, errcode.TopicReadOnly)
	_, err = p.Append(t.Context(), Append{Positions: []Position{OffsetPosition("derivation/1/0", 2)}})
	succeeds(t, err, c.Trim(1))

	r.config.Link = ""
	succeeds(t, p.Reconfigure(r.config))
	wantCode(t, c.Append(t.Context(), copied(t, 2, 0, "late")), errcode.ConnectorStopped)
	wantCode(t, c.Trim(2), errcode.ConnectorStopped)
	if done := appendValues(t, p, nil, "local"); done.BaseOffset != 2 || p.Bounds().LogStart != 1 {
		t.Errorf("the first local record is at %d of %+v", done.BaseOffset, p.Bounds())
	}
}

func TestCompactionRemovesGaps(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	compactedConfig(&r.config)
	r.config.Link = "old"
	p, w := r.open(), &table{t: t, last: map[string]string{}}
	defer r.close(p)
	c, err := NewCopier(p)
	succeeds(t, err)
	var removed int64
	for n := range 200 {
		key, value := fmt.Sprint(n%7), fmt.Sprint(n)+strings.Repeat("x", 3<<10)
		from, gap := p.Bounds().HighWatermark, int64(n%3)
		if n == 40 {
			gap = 1 << 34 // more than the key table can count
		}
		data := append(record.AppendGap(nil, gap), recordtest.Build(t, record.BuilderOptions{}, recordtest.Pairs(key+"="+value)...)...)
		succeeds(t, c.Append(t.Context(), Copied{Data: data, From: from, To: from + gap + 1, Note: "n"}))
		if w.last[key] = value; n%25 == 24 {
			succeeds(t, p.Maintain(time.Now()))
			done, err := p.Compact(Compaction{TableBytes: 1 << 10, Work: func(int) error { return nil }})
			succeeds(t, err)
			removed += done.Records
			w.check(p)
		}
	}
	if removed < 100 {
		t.Errorf("compaction removed %d records", removed)
	}
}
