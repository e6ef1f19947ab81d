package sink

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/partition"
)

var sample = ledger{
	open: spans{{5, 7}, {300, 301}, {310, endless}}, delivered: 290, filtered: 2, deadLettered: 3, skipped: 4, skippedAt: 1_700_000_000_000,
	refusedInRow: 1,
}

func TestPositionGolden(t *testing.T) {
	p := sample.position(Origin(7))
	if got := hex.EncodeToString([]byte(p.Plan)); p.Origin != "sink/7" || p.Next != 5 || got != "01a20202030480d095ffbc3102a502010901" {
		t.Errorf("the position is %s at %d with the plan %s", p.Origin, p.Next, got)
	}
	if back, err := decodeLedger(p); err != nil || !reflect.DeepEqual(back, sample) {
		t.Errorf("it decodes as %+v, %v", back, err)
	}
	digested := sample
	digested.digests = digests{begun: true, from: 7}
	p = digested.position(Origin(7))
	if got := hex.EncodeToString([]byte(p.Plan)); got != "02a20202030480d095ffbc310702a502010901" {
		t.Errorf("the plan with digests is %s", got)
	}
	if back, err := decodeLedger(p); err != nil || !reflect.DeepEqual(back, digested) {
		t.Errorf("it decodes as %+v, %v", back, err)
	}
}

func FuzzPosition(f *testing.F) {
	f.Add(uint32(5), sample.position("").Plan)
	f.Add(uint32(0), "\x01\x00\x00\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff\x7f\x01")
	f.Fuzz(func(t *testing.T, next uint32, plan string) {
		l, err := decodeLedger(partition.Position{Next: int64(next), Plan: plan})
		if err != nil {
			return
		}
		if again, err := decodeLedger(l.position("")); err != nil || !reflect.DeepEqual(again, l) {
			t.Fatalf("%+v became %+v, %v", l, again, err)
		}
		l.skipTo(int64(next)+10, time.Now())
	})
}

func TestSkipCountsOnlyOpenOffsets(t *testing.T) {
	l := sample
	if n := l.skipTo(312, time.Now()); n != 5 || !reflect.DeepEqual(l.open, spans{{312, endless}}) || sample.open[0].from != 5 {
		t.Errorf("skipped %d, leaving %v", n, l.open)
	}
}

func TestFullWindowFitsInAPosition(t *testing.T) {
	for batchSize, gap := range map[int]int64{1000: 1 << 50, maxWindow: 1 << 21} {
		w := newWindow(api.SinkOrderNone, batchSize, ledger{open: spans{{0, endless}}})
		for i := range int64(w.capacity) {
			w.admit([]*entry{newEntry(0, i*gap, &record.Record{}, Prepared{})}, 0, i*gap+1)
		}
		if l := w.snapshot(0); len(l.position("").Plan) > partition.MaxPlanBytes {
			t.Errorf("the plan has %d bytes", len(l.position("").Plan))
		}
	}
}

func TestSharesAddUpToTheConcurrency(t *testing.T) {
	for _, concurrency := range []int{1, 5, 16, 1024} {
		sum := shareOf(concurrency, []int32{0, 3, 6}, 7) + shareOf(concurrency, []int32{1, 4}, 7) + shareOf(concurrency, []int32{2, 5}, 7)
		if sum != int64(concurrency) {
			t.Errorf("the shares of %d add up to %d", concurrency, sum)
		}
	}
}
