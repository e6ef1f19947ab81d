package partition

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

func TestCompactionStopsAtAPositionThatHolds(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	compactedConfig(&r.config)
	p, w := r.open(), &table{t: t, last: map[string]string{}}
	defer r.close(p)
	const held = 100
	positions := []Position{OffsetPosition("holds", held), OffsetPosition("other", 0)}
	if _, err := p.Append(t.Context(), Append{Positions: positions}); err != nil {
		t.Fatal(err)
	}
	o := Compaction{
		TableBytes: 1 << 10, Work: func(int) error { return nil }, Holds: func(origin string) bool { return origin == "holds" },
	}
	for removed := int64(0); removed == 0 || w.count < 5*held; {
		w.write(p, 50)
		if err := p.Maintain(time.Now()); err != nil {
			t.Fatal(err)
		}
		done, err := p.Compact(o)
		if err != nil {
			t.Fatal(err)
		}
		if removed += done.Records; removed > held {
			t.Fatalf("%d records were removed, but only %d are before the position", removed, held)
		}
	}
	if done := w.compact(p); done.Records <= held {
		t.Errorf("without the hold, %d records are removed", done.Records)
	}
}
