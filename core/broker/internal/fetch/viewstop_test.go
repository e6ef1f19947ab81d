package fetch_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// stoppingView has a view v of a topic whose records at the offsets 2, 4, 5 and 7 are rejected, trap, are split and are rejected.
func stoppingView(t *testing.T, dir string) *brokertest.Broker {
	b := brokertest.OpenDir(t, dir)
	brokertest.MakeTopic(t, b, "raw", 1)
	brokertest.Produce(t, b, "raw", 0, "k0", "d1", "r-secret", "k3", "t-secret", "F-secret")
	brokertest.Produce(t, b, "raw", 0, "d6", "r-secret", "k8")
	if _, _, err := b.PutView(t.Context(), "v", api.ViewSpec{Topic: "raw", Stages: []api.Stage{brokertest.Commands(t, b)}}, nil); err != nil {
		t.Fatal(err)
	}
	return b
}

// readUntilStop reads v from an offset. It returns the values that follow the offset, and the offset of the stop or the end.
func readUntilStop(t *testing.T, b *brokertest.Broker, at int64) (values []string, _ int64, stop *errcode.Error) {
	for at < 9 && stop == nil {
		resp, err := b.Fetch(t.Context(), brokertest.FetchOf("v", 0, at))
		if err != nil {
			t.Fatal(err)
		}
		p := resp.Partitions[0]
		for _, v := range recordtest.ValuesOf(t, p.Batches) {
			if int64(v[1]-'0') >= at {
				values = append(values, v)
			}
		}
		if p.Err == nil && p.NextOffset <= at {
			t.Fatalf("the read at offset %d neither advances nor fails", at)
		}
		at, stop = p.NextOffset, p.Err
		resp.Release()
	}
	return values, at, stop
}

func TestAViewStopsItsReadersUntilTheRecordIsSkipped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := stoppingView(t, dir)
	for range 3 { // a reader behind the record must not fill the shared cache for the others
		if got, at, _ := readUntilStop(t, b, 8); at != 9 || !slices.Equal(got, []string{"k8"}) {
			t.Fatalf("from offset 8: %q up to %d", got, at)
		}
	}
	for _, want := range []struct {
		stop   int64
		values []string
	}{{2, []string{"k0"}}, {4, []string{"k0", "k3"}}, {5, []string{"k0", "k3"}}, {7, []string{"k0", "k3"}}} {
		got, at, stop := readUntilStop(t, b, 0)
		if at != want.stop || !slices.Equal(got, want.values) {
			t.Fatalf("read %q up to offset %d, want %+v", got, at, want)
		}
		text := brokertest.WantCode(t, "read", stop, errcode.InvalidRecord).Detail
		if !strings.Contains(text, "wasmill view skip v") || strings.Contains(text, "secret") || strings.Contains(text, wasmtest.CommandMessage) {
			t.Errorf("the error is %q", text)
		}
		if v, err := b.View(t.Context(), "v"); err != nil || v.Stop == nil || v.Stop.Offset != at {
			t.Fatalf("at offset %d, the view is %+v: %v", at, v, err)
		}
		if err := b.Broker.SkipInView(t.Context(), "v", api.ViewSkip{Offset: at}); err != nil {
			t.Fatal(err)
		}
	}
	err := b.Broker.SkipInView(t.Context(), "v", api.ViewSkip{Offset: 9})
	brokertest.WantCode(t, "skip beyond the end", err, errcode.InvalidRequest)

	brokertest.CloseBroker(t, b)
	b = brokertest.OpenDir(t, dir)
	got, _, stop := readUntilStop(t, b, 0)
	brokertest.WantValues(t, got, "k0", "k3", "k8")
	if v, err := b.View(t.Context(), "v"); err != nil || stop != nil || v.Stop != nil || v.Account.Problem != "" {
		t.Errorf("after the skips: %v, %+v, %v", stop, v, err)
	}
}

func TestAQueueKeepsTheRecordsAtWhichItsViewStops(t *testing.T) {
	t.Parallel()
	b := stoppingView(t, t.TempDir())
	if err := b.Broker.SkipInView(t.Context(), "v", api.ViewSkip{Offset: 4}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := b.PutQueue(t.Context(), "q", api.QueueSpec{Topic: "v", LeaseMS: time.Hour.Milliseconds()}, broker.OffsetSpec{}); err != nil {
		t.Fatal(err)
	}
	var got []string
	for !slices.Contains(got, "k8") {
		received, err := b.Receive(t.Context(), "q", queues.Want{Wait: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range received.Records {
			got = append(got, string(r.Record.Value))
		}
	}
	brokertest.WantValues(t, got, "k0", "k3", "k8")
	if q, err := b.Queue(t.Context(), "q"); err != nil || q.Backlog.Delayed != 3 {
		t.Errorf("the queue does not keep the offsets 2, 5 and 7: %+v, %v", q, err)
	}
}
