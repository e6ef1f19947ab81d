package partition

import (
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func appendTick(t *testing.T, p *Partition) {
	t.Helper()
	var w record.Builder
	w.Reset(record.BuilderOptions{Attributes: record.AttrControl})
	w.Append(record.Record{Timestamp: 9000, Key: []byte("tick")})
	tick, err := w.Finish(nil)
	if err == nil {
		_, err = p.Append(t.Context(), Append{Data: tick})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// ticksIn counts the control batches that a derivation reads.
func ticksIn(t *testing.T, p *Partition) (n int) {
	t.Helper()
	f, err := p.FetchDurable(nil, 0, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	for b, err := range record.All(f.Batches) {
		if err == nil && b.IsControl() {
			n++
		}
	}
	return n
}

func TestOnlyDerivationsReadTicks(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.open()
	appendValues(t, p, nil, "a")
	appendTick(t, p)
	appendValues(t, p, nil, "b")
	appendTick(t, p)
	r.close(p)
	p = r.open()
	defer r.close(p)
	f, err := p.Fetch(nil, 0, 1<<20)
	if got := recordtest.ValuesOf(t, f.Batches); err != nil || f.Next != 4 || !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("a consumer reads %q up to offset %d, %v", got, f.Next, err)
	}
	if n := ticksIn(t, p); n != 2 {
		t.Errorf("a derivation reads %d ticks", n)
	}
}

func TestCompactionRemovesTicks(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	compactedConfig(&r.config)
	p, w := r.open(), &table{t: t, last: map[string]string{}}
	defer r.close(p)
	appendTick(t, p)
	w.write(p, 50)
	w.compact(p)
	w.check(p)
	if n := ticksIn(t, p); n != 0 {
		t.Errorf("%d ticks are left", n)
	}
}

func TestInflow(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	r.ended = func(origin string) bool { return origin == "derivation/1/0" }
	p := r.open()
	write := func(timestamp int64, positions ...Position) Inflow {
		t.Helper()
		batch := recordtest.Build(t, record.BuilderOptions{}, record.Record{Timestamp: timestamp})
		if _, err := p.Append(t.Context(), Append{Data: batch, Positions: positions}); err != nil {
			t.Fatal(err)
		}
		return p.Inflow()
	}
	reader := Position{Origin: "derivation/2/0", Kind: PositionOffset, Plan: "plan"}
	if in := write(3, reader, OffsetPosition(fencePrefix+"g", 1)); in.Fed || in.Produced != 3 {
		t.Errorf("with a reader and a fence: %+v", in)
	}
	write(7)
	write(5)
	appendTick(t, p)
	in := write(900, OffsetPosition("derivation/1/0", 3))
	if !in.Fed || !slices.Equal(in.Origins, []string{"derivation/1/0"}) || in.Produced != 7 || in.End != 5 {
		t.Errorf("with a derivation and a producer: %+v", in)
	}
	if err := p.Maintain(time.Now()); err != nil {
		t.Fatal(err)
	}
	r.close(p)
	p = r.open()
	defer r.close(p)
	if in := p.Inflow(); !in.Fed || len(in.Origins) > 0 {
		t.Errorf("after the derivation has ended: %+v", in)
	}
}
