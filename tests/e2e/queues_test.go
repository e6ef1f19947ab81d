package e2e

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// TestReceivedRecordsAreExact: records keep every byte on their way from the coordinator through another broker to the client.
func TestReceivedRecordsAreExact(t *testing.T) {
	t.Parallel()
	brokers := harness.StartCluster(t, 2, harness.Options{Args: []string{"--peer", "127.0.0.1:0"}}).Brokers
	ctx, c := deadline(t), brokers[0].Client(t)
	topic(t, c, "jobs", 1)
	must(c.PutQueue(ctx, "q", client.QueueSpec{Topic: "jobs", LeaseMS: 600_000}))(t)
	sent := []record.Record{
		{Timestamp: -1, Value: []byte{}},
		{Timestamp: 1234, Key: []byte{0xff}, Value: []byte(`{ "a": 1 }`), Headers: []record.RecordHeader{{Key: []byte("h")}, {Key: []byte("h"), Value: []byte{0xfe}}}},
	}
	for _, b := range brokers {
		must(c.ProduceBatches(ctx, "jobs", 0, recordtest.Build(t, record.BuilderOptions{}, sent...)))(t)
		var got []record.Record
		for _, d := range must(b.Client(t).Receive(ctx, "q", client.ReceiveOptions{MaxRecords: 9}))(t) {
			got = append(got, record.Record{Timestamp: d.Timestamp, Key: d.Key, Value: d.Value, Headers: d.Headers})
		}
		if !reflect.DeepEqual(got, sent) {
			t.Errorf("received %#v", got)
		}
	}
	metrics := string(must(c.Metrics(ctx))(t)) + string(must(brokers[1].Client(t).Metrics(ctx))(t))
	if n := strings.Count(metrics, `wasmill_queue_backlog{queue="q",state="leased"} 4`); n != 1 {
		t.Errorf("%d brokers show the backlog", n)
	}
}

// TestWorkSettlesByTheHandler, also when it is stopped, and extends leases meanwhile.
func TestWorkSettlesByTheHandler(t *testing.T) {
	t.Parallel()
	c, ctx := harness.Start(t, harness.Options{}).Client(t), deadline(t)
	topic(t, c, "jobs", 1)
	produce(t, c, "jobs", 0, "done", "failed", "rejected", "untouched")
	must(c.PutQueue(ctx, "q", client.QueueSpec{Topic: "jobs", LeaseMS: 300}))(t)
	await := func(want client.QueueBacklog) {
		for must(c.Queue(ctx, "q"))(t).Backlog != want {
			<-time.After(10 * time.Millisecond)
		}
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	err := c.Work(working, "q", client.WorkOptions{ReceiveOptions: client.ReceiveOptions{MaxRecords: 9}, RetryDelay: time.Hour}, func(d *client.Delivery) error {
		switch string(d.Value) {
		case "done":
			<-time.After(2 * d.Lease)
			await(client.QueueBacklog{Total: 4, Leased: 4})
			return nil
		case "failed":
			return errors.New("not now")
		}
		stop()
		return fmt.Errorf("never: %w", client.ErrReject)
	})
	if err != nil {
		t.Fatal(err)
	}
	await(client.QueueBacklog{Total: 2, Available: 1, Delayed: 1})
}

// BenchmarkQueue has consumers receive and acknowledge records of 1 KiB from one partition. Leases and acknowledgements are fsynced.
func BenchmarkQueue(b *testing.B) {
	for _, load := range []struct{ consumers, records int }{{1, 1}, {64, 1}, {1000, 1}, {16, 100}} {
		b.Run(fmt.Sprintf("consumers=%d/max_records=%d", load.consumers, load.records), func(b *testing.B) {
			c := harness.Start(b, harness.Options{}).ClientWith(b, client.Options{MaxIdleConns: load.consumers})
			fillTopic(b, c, "jobs", 1, b.N/64+1)
			if _, err := c.PutQueue(b.Context(), "q", client.QueueSpec{Topic: "jobs"}); err != nil {
				b.Fatal(err)
			}
			ctx, stop := context.WithCancel(b.Context())
			defer stop()
			var handled atomic.Int64
			handle := func(*client.Delivery) error {
				if handled.Add(1) == int64(b.N) {
					stop()
				}
				return nil
			}
			o := client.WorkOptions{ReceiveOptions: client.ReceiveOptions{MaxRecords: load.records}, OnRetry: func(err error) { b.Error(err) }}
			var all sync.WaitGroup
			b.ResetTimer()
			for range load.consumers {
				all.Go(func() {
					if err := c.Work(ctx, "q", o, handle); err != nil {
						b.Error(err)
					}
				})
			}
			all.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "records/s")
		})
	}
}

func TestStoppingWorkerUsesUpNoDeliveries(t *testing.T) {
	t.Parallel()
	c, ctx := harness.Start(t, harness.Options{}).Client(t), deadline(t)
	topic(t, c, "jobs", 1)
	produce(t, c, "jobs", 0, "a", "b", "c")
	all := client.ReceiveOptions{MaxRecords: 3}
	for name, test := range map[string]struct {
		handle func(stop func()) error
		left   int
	}{
		"stopped":     {func(stop func()) error { stop(); return nil }, 2},
		"interrupted": {func(stop func()) error { stop(); return context.Canceled }, 3},
		"faulty":      {func(func()) error { return client.ErrRelease }, 3},
		"panicking":   {func(func()) error { panic("bug") }, 2},
	} {
		must(c.PutQueue(ctx, name, client.QueueSpec{Topic: "jobs", MaxDeliveries: 1}))(t)
		func() {
			working, stop := context.WithCancel(ctx)
			defer stop()
			defer func() { _ = recover() }()
			handle := func(*client.Delivery) error { return test.handle(stop) }
			err := c.Work(working, name, client.WorkOptions{ReceiveOptions: all}, handle)
			if (err != nil) != (name == "faulty") {
				t.Errorf("%s: Work returned %v", name, err)
			}
		}()
		if left := must(c.Receive(ctx, name, all))(t); len(left) != test.left {
			t.Errorf("%s: %d records are left, want %d", name, len(left), test.left)
		}
	}
}
