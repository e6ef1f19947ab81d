package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func (f *fakeBroker) write(t *testing.T, partition int, r ...record.Record) {
	t.Helper()
	if _, err := f.append("t", partition, recordtest.Build(t, record.BuilderOptions{}, r...)); err != nil {
		t.Fatal(err)
	}
}

// next polls until there is a record, and returns what came.
func next(t *testing.T, k *Consumer) (values []string) {
	t.Helper()
	for len(values) == 0 {
		_, err := k.Poll(t.Context(), func(r *ConsumedRecord) error {
			values = append(values, string(r.Value))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return values
}

// No time that a record can have means that it has none.
func TestConsumerHandsOutEveryTimestamp(t *testing.T) {
	f, c := newFake(t)
	times := []int64{0, -1, 5, -14_182_940_000, 1 << 50, -1 << 50}
	for i, ms := range times {
		f.write(t, 0, record.Record{Timestamp: ms, Value: fmt.Append(nil, i)})
	}
	for _, o := range []ConsumerOptions{{}, {Start: "0"}, {End: Latest}, {Stages: []AdHocStage{{Module: "m"}}}} {
		o.Partitions = []int32{0}
		var got []int64
		k := newConsumer(t, c, o)
		for len(got) < len(times) {
			if _, err := k.Poll(t.Context(), func(r *ConsumedRecord) error { got = append(got, r.Timestamp); return nil }); err != nil {
				t.Fatalf("%+v: %v after %d", o, err, got)
			}
		}
		if !slices.Equal(got, times) {
			t.Errorf("%+v: %d, want %d", o, got, times)
		}
	}
}

func TestConsumerReadsAddedPartitions(t *testing.T) {
	f, c := newFake(t)
	f.fill(t, 0, 3)
	for _, o := range []ConsumerOptions{{Start: Latest}, {Start: Latest, Stages: []AdHocStage{{Module: "m"}}}} {
		k := newConsumer(t, c, o)
		k.lookEvery = 0
		if got := drain(t, k); len(got) != 0 {
			t.Fatalf("read %v from the end on", got)
		}
		added := int(k.known)
		f.with(func() { f.grown++ })
		f.write(t, added, record.Record{Value: []byte("early")}) // before the consumer can know
		if got := next(t, k); !slices.Equal(got, []string{"early"}) {
			t.Errorf("%v, want what the added partition holds", got)
		}
	}
}

// A consumer that was told its partitions keeps to them, and one that reads to an end to what there was.
func TestConsumerLeavesAddedPartitionsAlone(t *testing.T) {
	f, c := newFake(t)
	for _, o := range []ConsumerOptions{{Partitions: []int32{1}}, {End: Latest}} {
		f.with(func() { f.grown = 0 })
		k := newConsumer(t, c, o)
		k.lookEvery = 0
		f.with(func() { f.grown = 2 })
		if _, err := k.Poll(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		if n := len(k.Positions()); n == fakePartitions+2 {
			t.Errorf("%+v reads %d partitions", o, n)
		}
	}
}

// outages are the ways in which a broker can be away.
var outages = map[string]func(w http.ResponseWriter, r *http.Request) bool{
	"gone":     func(w http.ResponseWriter, _ *http.Request) bool { hangUp(w); return true },
	"stopping": refuseWith(errcode.ShuttingDown),
	"busy":     refuseWith(errcode.Overloaded),
	"proxy": func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusBadGateway)
		return true
	},
}

func refuseWith(code errcode.Code) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		problem(w, errcode.New(code, "not now"))
		return true
	}
}

func TestConsumerOutlastsOutages(t *testing.T) {
	for name, away := range outages {
		for _, o := range []ConsumerOptions{{}, {End: Latest}, {Stages: []AdHocStage{{Module: "m"}}}} {
			t.Run(name, func(t *testing.T) {
				f, c := newFake(t)
				f.fill(t, 0, 2, 2)
				f.fill(t, 1, 1)
				var told []error
				o.MaxBytes = 1
				o.OnRetry = func(cause error) { told = append(told, cause) }
				k := newConsumer(t, c, o)
				first := next(t, k)
				var refused atomic.Int32
				f.with(func() {
					f.refuse = func(w http.ResponseWriter, r *http.Request) bool {
						return refused.Add(1) < 50 && away(w, r) // many times what a single call tries
					}
				})
				all := first
				for len(all) < 5 {
					all = append(all, next(t, k)...)
				}
				if slices.Sort(all); strings.Join(all, " ") != "0-0 0-1 0-2 0-3 1-0" {
					t.Errorf("read %v", all)
				}
				if len(told) != 1 {
					t.Errorf("told %d times of one outage: %v", len(told), told)
				}
			})
		}
	}
}

func TestConsumerOutageEndsWithItsContext(t *testing.T) {
	f, c := newFake(t)
	ctx, cancel := context.WithCancel(t.Context())
	k := newConsumer(t, c, ConsumerOptions{OnRetry: func(error) { cancel() }})
	f.with(func() { f.refuse = outages["gone"] })
	_, err := k.Poll(ctx, nil)
	var gone *ConnError
	if !errors.As(err, &gone) {
		t.Errorf("%v, want why there was nothing", err)
	}
}

// A topic that was made anew is read from its beginning, not from where the old one was left.
func TestConsumerOfAReplacedTopic(t *testing.T) {
	f, c := newFake(t)
	f.fill(t, 0, 2)
	var told []error
	k := newConsumer(t, c, ConsumerOptions{OnRetry: func(cause error) { told = append(told, cause) }})
	k.lookEvery = 0
	toEnd := newConsumer(t, c, ConsumerOptions{End: Latest})
	next(t, k)
	f.with(func() {
		f.topicID++
		clear(f.logs)
		clear(f.ends)
	})
	for i := range 5 {
		f.write(t, 0, record.Record{Value: fmt.Append(nil, "new", i)})
	}
	if got := next(t, k); len(got) != 5 || got[0] != "new0" {
		t.Errorf("read %v", got)
	}
	if len(told) != 1 || !errors.Is(told[0], ErrTopicReplaced) {
		t.Errorf("told %v", told)
	}
	f.with(func() {
		f.refuse = func(w http.ResponseWriter, r *http.Request) bool {
			return r.URL.Path != "/v1/topics/t" && outages["gone"](w, r)
		}
	})
	if _, err := toEnd.Poll(t.Context(), nil); !errors.Is(err, ErrTopicReplaced) {
		t.Errorf("the rest of a topic that is gone: %v", err)
	}
}

// No fetch fails if the new topic has records at the consumer's offsets.
func TestConsumerWithAnEndNoticesAReplacedTopic(t *testing.T) {
	f, c := newFake(t)
	f.fill(t, 0, 2, 2)
	k := newConsumer(t, c, ConsumerOptions{End: Latest, MaxBytes: 1})
	k.lookEvery = 0
	next(t, k)
	f.with(func() { f.topicID++ })
	if n, err := k.Poll(t.Context(), func(*ConsumedRecord) error { return nil }); n > 0 || !errors.Is(err, ErrTopicReplaced) {
		t.Errorf("read %d records of the new topic: %v", n, err)
	}
}

func TestConsumerOfADeletedTopic(t *testing.T) {
	f, c := newFake(t)
	k := newConsumer(t, c, ConsumerOptions{})
	f.with(func() { f.refuse = refuseWith(errcode.UnknownTopicOrPartition) })
	for range 2 {
		if _, err := k.Poll(t.Context(), nil); !IsCode(err, errcode.UnknownTopicOrPartition) {
			t.Fatal(err)
		}
	}
	f.with(func() { f.refuse = nil })
	f.fill(t, 0, 1)
	if got := next(t, k); len(got) != 1 {
		t.Errorf("%v", got)
	}
}

func TestConsumerEnds(t *testing.T) {
	f, c := newFake(t)
	for end, want := range map[string]int{
		Latest: 10, Earliest: 0, "3": 5, "99": 10, "0": 0,
		"1970-01-01T00:00:01.050Z": 7, "1970-01-01T00:00:01.045Z": 7, "1969-01-01T00:00:00Z": 0, "2100-01-01T00:00:00Z": 10,
	} {
		for _, stages := range [][]AdHocStage{nil, {{Module: "m"}}} {
			f.with(func() { clear(f.logs); clear(f.ends) })
			f.fill(t, 0, 4, 4)
			f.fill(t, 1, 2)
			k := newConsumer(t, c, ConsumerOptions{End: end, MaxBytes: 1, Stages: stages})
			got := 0
			for {
				n, err := k.Poll(t.Context(), func(*ConsumedRecord) error { return nil })
				if got += n; errors.Is(err, io.EOF) {
					break
				}
				if err != nil {
					t.Fatal(err)
				}
				f.write(t, 0, record.Record{Value: []byte("later"), Timestamp: 9e12}) // never gets in
			}
			if got != want {
				t.Errorf("end %s: %d records, want %d", end, got, want)
			}
			if n := len(k.Positions()); n != fakePartitions {
				t.Errorf("%d positions", n)
			}
		}
	}
}

func TestConsumerOffsets(t *testing.T) {
	f, c := newFake(t)
	f.fill(t, 0, 4)
	f.fill(t, 1, 4)
	got := drain(t, newConsumer(t, c, ConsumerOptions{Start: Latest, Offsets: map[int32]int64{0: 1, 1: 3}}))
	if slices.Sort(got); strings.Join(got, " ") != "0-1 0-2 0-3 1-3" {
		t.Errorf("%v", got)
	}
}

// One partition that cannot be read keeps no record of the others back.
func TestConsumerReadsBesideAFailedPartition(t *testing.T) {
	f, c := newFake(t)
	for p := range fakePartitions {
		f.fill(t, p, 3)
	}
	garbled := f.logs["t/1"][0]
	garbled[len(garbled)-1] ^= 1
	k := newConsumer(t, c, ConsumerOptions{End: Latest})
	n, failures := 0, 0
	for {
		got, err := k.Poll(t.Context(), func(*ConsumedRecord) error { return nil })
		n += got
		var failed *PartitionError
		if errors.As(err, &failed) && failed.Partition == 1 && failed.Offset == 0 {
			failures++
		} else if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if n != 6 || failures != 1 {
		t.Errorf("%d records and %d failures, want 6 and 1", n, failures)
	}
}

// With stages each partition has a request of its own; none of them may wait while another has records.
func TestNoPartitionWaitsForAnother(t *testing.T) {
	f, c := newFake(t)
	f.with(func() {
		f.refuse = func(_ http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("wait") {
				t.Errorf("%s waits for one partition", r.URL)
			}
			return false
		}
	})
	k := newConsumer(t, c, ConsumerOptions{Stages: []AdHocStage{{Module: "m"}}})
	drain(t, k)
	f.fill(t, 2, 1)
	if got := next(t, k); len(got) != 1 {
		t.Errorf("%v", got)
	}
}
