package tier

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/log"
)

// randomEntries begin at offset 0. A few have gaps, or batches of the aborted transaction of producer 1.
func randomEntries(t *testing.T, r *rand.Rand) (in Entries, end int64) {
	skip := func() {
		if r.IntN(25) == 0 {
			end++
		}
	}
	for term := range uint64(r.IntN(4)) {
		skip()
		e := log.Exported{BaseOffset: end, Term: term + 1}
		for range 1 + r.IntN(3) {
			o := record.BuilderOptions{Producer: &record.Producer{ID: r.Int64N(8)}}
			if r.IntN(3) == 0 {
				o.Attributes = record.AttrTransactional
			}
			b := recordtest.Build(t, o, recordtest.Values("a", "b")...)
			skip()
			b.SetBaseOffset(end)
			e.Data, end = append(e.Data, b...), b.NextOffset()
		}
		skip()
		e.NextOffset = end
		in.Data = log.AppendExported(in.Data, e)
	}
	in.CompactedEnd, in.Aborted = end*r.Int64N(2), func(b record.Batch) bool { return b.ProducerID() == 1 }
	return in, end
}

func TestCleanEntriesAreUploadedAsIfRewritten(t *testing.T) {
	const seeds = 2000
	uncopied := 0
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		in, end := randomEntries(t, r)
		start := max(0, r.Int64N(12)-8)
		fast, slow := cleaner{next: start, term: 1}, cleaner{next: start, term: 1}
		got, err := fast.block(in, end+5)
		want, wantErr := slow.rewrite(in, end+5)
		if (err == nil) != (wantErr == nil) || err == nil && (!bytes.Equal(got, want) || fast.next != slow.next || fast.term != slow.term) {
			t.Fatalf("seed %d: the block ends at %d (%v); want the rewritten one, which ends at %d (%v)", seed, fast.next, err, slow.next, wantErr)
		}
		if err == nil && len(in.Data) > 0 && &got[0] == &in.Data[0] {
			uncopied++
		}
	}
	if uncopied < seeds/5 || uncopied > seeds*4/5 {
		t.Errorf("%d of %d blocks were not copied", uncopied, seeds)
	}
}
