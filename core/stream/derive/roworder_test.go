package derive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

func newOrderingFlow(t *testing.T) *flow {
	f := loadBuiltins(t).newFlow(t, map[string]int{"prices": 2, "latest": 1})
	put := regroup("prices", "latest", 1, metadata.GroupByKey, builtinStage("rekey", `{"fields":["sku"]}`))
	put.Grouping = &metadata.Grouping{Stage: 1, By: metadata.GroupByKey, Orders: true}
	f.apply(metadata.AlterTopic{Name: "latest", Config: map[string]*string{"cleanup.policy": new("compact")}}, put)
	return f
}

func TestWaitingRowIsCheckedAgainstTheOutput(t *testing.T) {
	f := newOrderingFlow(t)
	f.lose("latest/0", errors.New("unreachable"))
	f.at("prices", 0).produce(t, record.Record{Value: fmt.Appendf(nil, `{"sku":"a","text":%q}`, strings.Repeat("x", 4000))})
	f.awaitCaughtUp("latest") // the head
	f.manager.Close()
	f.limit("latest", 2000)
	f.lose("latest/0", nil)
	var reason atomic.Pointer[string]
	f.options.Halt = func(_ context.Context, c metadata.HaltDerivation) error {
		reason.Store(&c.Reason)
		return nil
	}
	f.restart()
	f.await("the derivation pauses", func() bool { return reason.Load() != nil })
	if got := *reason.Load(); !strings.Contains(got, "2000") {
		t.Errorf("the reason is %q", got)
	}
	if got := f.records("latest", 0); len(got) > 0 {
		t.Errorf("the output has %d rows", len(got))
	}
}

func TestOlderRowDoesNotFollowANewerOne(t *testing.T) {
	f := newOrderingFlow(t)
	var want []string
	send := func(number int, at int64, stored bool) {
		t.Helper()
		value, marker := fmt.Sprintf(`{"sku":"a","at":%d}`, at), fmt.Sprintf(`{"sku":"marker-%d"}`, len(want))
		for _, v := range []string{value, marker} {
			f.at("prices", number).produce(t, record.Record{Timestamp: at, Value: []byte(v)})
		}
		if stored {
			want = append(want, value)
		}
		want = append(want, marker)
		f.awaitCaughtUp("latest") // the head; it writes the row and the marker one after the other
		f.await("the row is processed", func() bool {
			tail := f.image.Load().Derivation("latest").Shuffle.ID
			pending, err := f.manager.Progress(tail)
			return err == nil && slices.Contains(f.at("latest", 0).values(t), marker) && pending[0].Lag+pending[1].Lag == 0
		})
		if got := f.at("latest", 0).values(t); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			t.Fatalf("the output is %q, want %q", got, want)
		}
	}
	send(0, epoch+20, true)
	send(1, epoch+10, false)
	f.restart()
	send(1, epoch+15, false)
	send(0, epoch+5, true)   // within a partition, the order of the log decides
	send(1, epoch+10, false) // that row counts as no older than its predecessor, whichever partition is read first
	send(1, epoch+20, true)
	send(0, time.Now().Add(24*time.Hour).UnixMilli(), true)
	send(1, time.Now().UnixMilli(), true)
}

func TestSplitRecordWithAnOvertakenFirstPartIsStored(t *testing.T) {
	f := loadBuiltins(t).newFlow(t, map[string]int{"prices": 2, "latest": 1})
	put := regroup("prices", "latest", 2, metadata.GroupByKey, builtinStage("split", `{}`), builtinStage("rekey", `{"fields":["sku"]}`))
	put.Grouping = &metadata.Grouping{Stage: 2, By: metadata.GroupByKey, Orders: true}
	f.apply(metadata.AlterTopic{Name: "latest", Config: map[string]*string{"cleanup.policy": new("compact")}}, put)
	skus := map[int32]int{}
	for sku := 0; len(skus) < 2; sku++ {
		skus[record.PartitionForKey(fmt.Append(nil, sku), 2)] = sku
	}
	first := fmt.Sprintf(`{"sku":%d}`, skus[0])
	f.at("prices", 0).produce(t, record.Record{Timestamp: epoch + 1, Value: []byte("[" + first + "]")})
	f.awaitAccount("latest", 4, 1)
	f.at("prices", 1).produce(t, record.Record{Timestamp: epoch, Value: fmt.Appendf(nil, `[%s,{"sku":%d}]`, first, skus[1])})
	f.at("prices", 1).produce(t, record.Record{Timestamp: epoch, Value: []byte("[" + first + "]")})
	f.await("the second part is stored", func() bool { return len(f.records("latest", 0)) == 2 })
	if a := f.awaitAccount("latest", 4, 3); a.Stored.Records != 2 || a.Filtered.Records != 1 {
		t.Errorf("the account is %+v", a)
	}
}

func TestTombstoneCheckSurvivesARestart(t *testing.T) {
	f := newOrderingFlow(t)
	send := func(number int, key, value string, stored, discarded int64) {
		t.Helper()
		r := record.Record{Timestamp: epoch, Key: []byte(key)}
		if value != "" {
			r.Value = []byte(value)
		}
		f.at("prices", number).produce(t, r)
		if a := f.awaitAccount("latest", 4, stored+discarded); a.Stored.Records != stored || a.Discarded.Records != discarded {
			t.Fatalf("after %q: %+v", key, a)
		}
	}
	send(0, "a", `{"sku":"a"}`, 1, 0)
	send(1, "b", `{"sku":"b"}`, 2, 0)
	send(1, "c", `{"sku":"d"}`, 3, 0)
	f.restart()
	send(0, "a", "", 4, 0)
	send(1, "b", `{"sku":"b"}`, 5, 0)
	send(1, "d", "", 5, 1)
}
