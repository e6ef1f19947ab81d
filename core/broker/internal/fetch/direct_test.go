package fetch_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// directOf requests the first partitions of a topic or view from an offset.
func directOf(topic string, partitions int32, offset int64) fetch.DirectFetch {
	req := fetch.DirectFetch{MinBytes: 1, MaxBytes: 1 << 20}
	for n := range partitions {
		req.Partitions = append(req.Partitions, fetch.DirectPartition{
			Target: fetch.Target{Topic: topic, Partition: n, LeaderEpoch: -1}, Offset: offset, MaxBytes: 1 << 20,
		})
	}
	return req
}

func TestDirectFetchExceedsMaxBytesOnlyWithItsFirstBatch(t *testing.T) {
	b, memory := withMemory(t, admission.DefaultTotal)
	brokertest.MakeTopic(t, b, "orders", 3)
	for n := range int32(3) {
		brokertest.Produce(t, b, "orders", n, strings.Repeat("x", 1000))
	}
	for maxBytes, want := range map[int][]int64{0: {1, 0, 0}, 1500: {1, 0, 0}, 2500: {1, 1, 0}, 4000: {1, 1, 1}} {
		req := directOf("orders", 3, 0)
		req.MaxBytes = maxBytes
		got, err := broker.NewPartitions(b.Broker).Fetch(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		for n, s := range got.Partitions {
			if s.Err != nil || s.Next != want[n] || len(s.Batches) > 0 != (want[n] > 0) || s.End != 1 {
				t.Errorf("max bytes %d, partition %d: %d bytes, next %d, end %d, %v", maxBytes, n, len(s.Batches), s.Next, s.End, s.Err)
			}
		}
		got.Release()
		wantNothingHeld(t, memory)
	}
}

func TestDirectFetchAtTheEndNeedsNoMemory(t *testing.T) {
	b, memory := withMemory(t, admission.DefaultTotal)
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Produce(t, b, "orders", 0, "a")
	defer occupy(t, memory.Answers)()
	partitions := broker.NewPartitions(b.Broker)
	_, err := partitions.Fetch(impatient(t), directOf("orders", 1, 0))
	wantOverloaded(t, err)
	got, err := partitions.Fetch(impatient(t), directOf("orders", 1, 1))
	if err != nil {
		t.Fatal(err)
	}
	defer got.Release()
	if s := got.Partitions[0]; s.Err != nil || s.Next != 1 || s.End != 1 {
		t.Errorf("at the end of the log: %+v", s)
	}
}

func TestDirectFetchAuthorizesEveryPass(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 2)
	calls := 0
	allow := func(string) error {
		switch calls++; calls {
		case 1:
		case 2: // partition 0 was at its end when it was opened
			brokertest.Produce(t, b, "orders", 0, "secret")
		default:
			return errcode.New(errcode.TopicAuthorizationFailed, "revoked")
		}
		return nil
	}
	req := directOf("orders", 2, 0)
	req.Wait = time.Hour
	got, err := fetch.FetchDirect(t.Context(), b.Parts.Reader, b.Parts.Writer.Unpack, allow, req)
	if err != nil {
		t.Fatal(err)
	}
	defer got.Release()
	brokertest.WantError(t, got.Partitions[0].Err, errcode.TopicAuthorizationFailed)
	brokertest.WantValues(t, recordtest.ValuesOf(t, got.Partitions[0].Batches))
}

func TestDirectFetchWakesForAnyPartitionOfAView(t *testing.T) {
	b, memory := withMemory(t, admission.DefaultTotal)
	brokertest.MakeTopic(t, b, "orders", 2)
	spec := api.ViewSpec{Topic: "orders", Stages: []api.Stage{brokertest.Commands(t, b)}}
	if _, _, err := b.PutView(t.Context(), "seen", spec, nil); err != nil {
		t.Fatal(err)
	}
	opened := make(chan struct{}, 100)
	allow := func(string) error { opened <- struct{}{}; return nil }
	req := directOf("seen", 2, 0)
	req.Wait = time.Hour
	var got fetch.DirectFetched
	done := make(chan error)
	go func() {
		var err error
		got, err = fetch.FetchDirect(t.Context(), b.Parts.Reader, b.Parts.Writer.Unpack, allow, req)
		done <- err
	}()
	<-opened
	<-opened
	brokertest.Produce(t, b, "orders", 1, "keep", "drop")
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	s := got.Partitions[1]
	if values := recordtest.ValuesOf(t, s.Batches); !slices.Equal(values, []string{"keep"}) || s.Next != 2 || !s.Gap {
		t.Errorf("values %q, next %d, gap %v, %v", values, s.Next, s.Gap, s.Err)
	}
	got.Release()
	wantNothingHeld(t, memory)
}

func TestDirectFetchKeepsAGapAcrossPasses(t *testing.T) {
	b := brokertest.OpenDir(t, t.TempDir())
	brokertest.MakeTopic(t, b, "orders", 1)
	spec := api.ViewSpec{Topic: "orders", Stages: []api.Stage{brokertest.Commands(t, b)}}
	if _, _, err := b.PutView(t.Context(), "seen", spec, nil); err != nil {
		t.Fatal(err)
	}
	brokertest.Produce(t, b, "orders", 0, "drop", "drop")
	passes := 0
	allow := func(string) error {
		if passes++; passes == 2 { // a second scan from offset 0 would fail
			_, err := b.DeleteRecords(t.Context(), "orders", 0, 2)
			return err
		}
		return nil
	}
	req := directOf("seen", 1, 0)
	req.MinBytes, req.Wait = 2, 200*time.Millisecond
	got, err := fetch.FetchDirect(t.Context(), b.Parts.Reader, b.Parts.Writer.Unpack, allow, req)
	if err != nil {
		t.Fatal(err)
	}
	defer got.Release()
	if s := got.Partitions[0]; s.Err != nil || s.Next != 2 || !s.Gap || s.GapEpoch != s.LeaderEpoch {
		t.Errorf("got %+v", s)
	}
}
