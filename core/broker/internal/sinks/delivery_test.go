package sinks_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
)

func TestConcurrencyIsUsedAndBoundedWithKeysInOrder(t *testing.T) {
	w := start(t)
	w.topic("wide", 3, nil)
	const concurrency, records = 8, 600
	var mu sync.Mutex
	busy, full := map[string]bool{}, make(chan struct{})
	fill := sync.OnceFunc(func() { close(full) })
	w.handle(func(_ http.ResponseWriter, r request) {
		mu.Lock()
		if busy[r.key()] || len(busy) == concurrency {
			t.Errorf("a request for key %s arrived while %v were in flight", r.key(), busy)
		}
		if busy[r.key()] = true; len(busy) == concurrency {
			fill()
		}
		mu.Unlock()
		select {
		case <-full:
		case <-r.Context().Done():
		}
		mu.Lock()
		delete(busy, r.key())
		mu.Unlock()
	})
	w.produce("wide", numbered(0, records, 20)...)
	spec := w.spec()
	spec.Topic, spec.Concurrency = "wide", concurrency
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: records})
	wantKeyOrder(t, w.requests(), records)
}

// None of these responses blames the record.
func TestOutageLosesNothingAndEndsByItself(t *testing.T) {
	for _, status := range []int{301, 307, 401, 403, 404, 405, 408, 429, 500, 503, 0} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			w := start(t)
			w.handle(func(out http.ResponseWriter, _ request) {
				if status == 0 {
					panic(http.ErrAbortHandler)
				}
				out.Header().Set("Location", w.URL+"/elsewhere")
				out.WriteHeader(status)
			})
			w.produce("in", numbered(0, 20, 5)...)
			spec := w.spec()
			spec.DeadLetterTopic, spec.Concurrency = "dead", 2
			spec.HTTP.MaxAttempts = 2
			w.put(spec)
			w.awaitRequests(6)
			w.awaitState(api.ConnectorFailing, strings.TrimPrefix(fmt.Sprint(status), "0"))
			w.awaitCounts(api.SinkCounts{Lag: 20})
			keys := 5 // other keys are tried if a record could be the cause
			if slices.Contains([]int{301, 307, 401, 405, 429}, status) {
				keys = spec.Concurrency
			}
			if tried := slices.Compact(slices.Sorted(slices.Values(w.bodies()))); len(tried) > keys {
				t.Errorf("the sink went on with %q during the outage", tried)
			}
			w.handle(nil)
			w.awaitCounts(api.SinkCounts{Delivered: 20})
			w.awaitState(api.ConnectorRunning, "")
			wantKeyOrder(t, w.requests(), 20)
			if slices.ContainsFunc(w.requests(), func(r request) bool { return r.URL.Path != "/hook" }) {
				t.Error("the sink followed a redirect")
			}
		})
	}
}

func TestRetryAfterDelaysAllRequests(t *testing.T) {
	w := start(t)
	var throttled atomic.Bool
	w.handle(func(out http.ResponseWriter, _ request) {
		if !throttled.Swap(true) {
			out.Header().Set("Retry-After", "2")
			out.WriteHeader(http.StatusTooManyRequests)
		}
	})
	w.put(w.spec())
	w.produce("in", "first")
	await(t, func() string {
		return differ("failed requests", w.Broker.Broker.SinkFigures()[0].Failed.Load(), 1)
	})
	w.produce("in", "second")
	got := w.awaitRequests(3)
	if waited := got[1].at.Sub(got[0].at); waited < 2*time.Second {
		t.Errorf("%q was sent after %v", got[1].body, waited)
	}
	retry := got[1+slices.Index(w.bodies()[1:], "first")]
	if stamp := "Webhook-Timestamp"; retry.id() != got[0].id() || retry.Header.Get(stamp) == got[0].Header.Get(stamp) {
		t.Errorf("a retry needs the same id and a new timestamp: %v, then %v", got[0].Header, retry.Header)
	}
}

func TestGoneHalts(t *testing.T) {
	w := start(t)
	w.respond(http.StatusGone)
	spec := w.spec()
	spec.DeadLetterTopic = "dead"
	w.put(spec)
	w.produce("in", "a")
	w.awaitState(api.ConnectorHalted, "410 Gone")
	w.handle(nil)
	w.pause(false)
	w.awaitCounts(api.SinkCounts{Delivered: 1})
}

func TestRefusalHaltsWithoutDeadLetterTopic(t *testing.T) {
	w := start(t)
	w.refuse("bad")
	w.produce("in", "k=1", "k=bad", "k=3")
	spec := w.spec()
	w.put(spec)
	w.awaitState(api.ConnectorHalted, "offset 1")
	w.awaitCounts(api.SinkCounts{Delivered: 1, Lag: 2})
	wantValues(t, slices.Compact(w.bodies()), "1", "bad")

	spec.DeadLetterTopic = "dead"
	w.put(spec)
	w.pause(false)
	w.awaitCounts(api.SinkCounts{Delivered: 2, DeadLettered: 1})
	letter := w.records("dead")[0]
	wantValues(t, []string{
		string(letter.Key), string(letter.Value), headerOf(letter, "wasmill.sink"), headerOf(letter, "wasmill.sink.code"),
		headerOf(letter, "wasmill.topic"), headerOf(letter, "wasmill.offset"),
	}, "k", "bad", "s", "422", "in", "1")
}

func TestRefusedBatchIsSplit(t *testing.T) {
	w := start(t)
	w.refuse("wrong") // it must not occur in the hexadecimal ids
	texts := numbered(0, 100, 3)
	texts[17], texts[18], texts[90] = "k0=wrong1", "k1=wrong2", "k2=wrong3"
	w.produce("in", texts...)
	spec := w.spec()
	spec.DeadLetterTopic, spec.BatchSize = "dead", 100
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 97, DeadLettered: 3})
	wantValues(t, valuesOf(w.records("dead")), "wrong1", "wrong2", "wrong3")
	accepted := strings.Join(slices.DeleteFunc(w.bodies(), func(body string) bool { return strings.Contains(body, "wrong") }), "")
	if n := strings.Count(accepted, `"id"`); n != 97 || len(w.bodies()) > 40 {
		t.Errorf("%d records were accepted, in %d requests", n, len(w.bodies()))
	}
}

// The records behind a failing one are not sent again after a restart.
func TestFailingRecordBlocksOnlyItsKey(t *testing.T) {
	w := start(t)
	w.handle(func(out http.ResponseWriter, r request) {
		if r.body == "stuck" {
			out.WriteHeader(http.StatusInternalServerError)
		}
	})
	const others = 5000 // more than a window
	w.produce("in", append([]string{"slow=stuck", "slow=behind"}, numbered(0, others, 50)...)...)
	w.put(w.spec())
	w.awaitCounts(api.SinkCounts{Delivered: others, Lag: 2})
	brokertest.CloseBroker(t, w.Broker)
	before := len(w.requests())
	w.handle(nil)
	w.open(w.options)
	w.awaitCounts(api.SinkCounts{Delivered: others + 2})
	wantValues(t, w.bodies()[before:], "stuck", "behind")
}

func TestSlowAndEndlessResponses(t *testing.T) {
	w := start(t)
	var hung atomic.Bool
	w.handle(func(out http.ResponseWriter, r request) {
		switch {
		case r.body == "endless":
			for r.Context().Err() == nil {
				_, _ = out.Write(make([]byte, 1<<16))
			}
		case r.body == "stalled":
			out.(http.Flusher).Flush()
			<-r.Context().Done()
		case !hung.Swap(true):
			<-r.Context().Done()
		}
	})
	spec := w.spec()
	w.put(spec)
	w.produce("in", "endless", "stalled") // the status decides
	w.awaitCounts(api.SinkCounts{Delivered: 2})
	wantValues(t, slices.Sorted(slices.Values(w.bodies())), "endless", "stalled")

	spec.TimeoutMS = 1000
	w.put(spec)
	w.produce("in", "silent")
	w.awaitCounts(api.SinkCounts{Delivered: 3})
}

func TestMemoryIsBoundedDuringAnOutage(t *testing.T) {
	w := start(t, smallMemory)
	w.respond(http.StatusServiceUnavailable)
	const records = 400
	for range records / 20 {
		w.produce("in", slices.Repeat([]string{strings.Repeat("x", 10_000)}, 20)...)
	}
	w.put(w.spec())
	w.awaitRequests(40)
	buffered := func() int64 { return w.Broker.Broker.SinkFigures()[0].Buffered }
	if n := buffered(); n == 0 || n > requestMemory/16+50_000 {
		t.Errorf("the sink holds %d bytes", n)
	}
	w.handle(nil)
	w.awaitCounts(api.SinkCounts{Delivered: records})
	await(t, func() string { return differ("buffered bytes", buffered(), 0) })
}

func TestRefusalOfEveryRecordIsAWarning(t *testing.T) {
	w := start(t)
	w.refuse("0")
	spec := w.spec()
	spec.DeadLetterTopic, spec.Order = "dead", api.SinkOrderPartition
	w.put(spec)
	w.produce("in", append([]string{"good"}, numbered(0, 10, 1)...)...)
	w.awaitCounts(api.SinkCounts{Delivered: 1, DeadLettered: 10})
	wantValues(t, w.describe().Warnings, "the last 10 records of a partition were all dead-lettered; see the dead-letter topic")
	w.produce("in", "good")
	w.awaitCounts(api.SinkCounts{Delivered: 2, DeadLettered: 10})
	wantValues(t, w.describe().Warnings)
}
