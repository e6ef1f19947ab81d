package sinks_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
)

// sinkMemory is what smallMemory gives all sinks. A large record and its copy take a fifth of it.
const sinkMemory = requestMemory / 8

var largeValue = strings.Repeat("x", sinkMemory/10)

func (w *world) putNamed(name, topic, url string, timeoutMS int64) {
	w.t.Helper()
	spec := api.SinkSpec{Topic: topic, TimeoutMS: timeoutMS, HTTP: &api.HTTPDestination{URL: url}}
	_, _, err := w.connectors().Put(w.admin, api.KindSink, name, must(json.Marshal(spec))(w.t), broker.PutOptions{})
	w.check(err)
}

// hang makes the endpoint hold the requests whose path begins with /hung, until the returned function is called.
func (w *world) hang() (release func()) {
	released := make(chan struct{})
	w.handle(func(_ http.ResponseWriter, r request) {
		if strings.HasPrefix(r.URL.Path, "/hung") {
			select {
			case <-released:
			case <-r.Context().Done():
			}
		}
	})
	return func() { close(released) }
}

// awaitDelivered waits until each sink with a prefix has delivered n records, and checks the memory meanwhile.
func (w *world) awaitDelivered(prefix string, n int64) {
	w.t.Helper()
	await(w.t, func() (difference string) {
		if held := w.options.Admission.Sinks.InUse(); held > sinkMemory {
			w.t.Fatalf("the sinks hold %d bytes, and have %d", held, sinkMemory)
		}
		for _, f := range w.Broker.Broker.SinkFigures() {
			if strings.HasPrefix(f.Name, prefix) && f.Delivered.Load() < n {
				difference = differ(f.Name, f.Delivered.Load(), n)
			}
		}
		return difference
	})
}

func TestAHungEndpointLeavesMemoryForOtherSinks(t *testing.T) {
	w := start(t, smallMemory)
	const sinks, records, noTimeout = 30, 3, 600_000
	release := w.hang()
	w.topic("small", 1, nil)
	w.produce("in", slices.Repeat([]string{largeValue}, records)...)
	for i := range sinks {
		w.putNamed(fmt.Sprint("hung-", i), "in", w.URL+"/hung", noTimeout)
	}
	w.awaitRequests(2)
	w.putNamed("elsewhere", "in", newEndpoint(t).URL, noTimeout)
	w.awaitDelivered("elsewhere", records)
	w.produce("small", numbered(0, 200, 10)...)
	w.putNamed("beside", "small", w.URL+"/healthy", noTimeout)
	w.awaitDelivered("beside", 200)
	if hung := len(w.requests()) - 200; hung != 2 {
		t.Errorf("%d large records are in flight, want the two that fit half of the memory", hung)
	}
	release()
	w.awaitDelivered("hung", records)
	if got := len(w.requests()); got != sinks*records+200 {
		t.Errorf("%d requests for %d records", got, sinks*records+200)
	}
	await(t, func() string { return differ("held bytes", w.options.Admission.Sinks.InUse(), 0) })
}

func TestFailingSinksReleaseMemoryForAHealthyOne(t *testing.T) {
	w := start(t, smallMemory)
	const sinks, records = 8, 3
	w.handle(func(response http.ResponseWriter, r request) {
		if r.URL.Path != "/healthy" {
			response.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	w.produce("in", slices.Repeat([]string{largeValue}, records)...)
	w.put(w.spec())
	for i := range sinks {
		w.putNamed(fmt.Sprint("sick-", i), "in", w.URL+"/down", 0)
	}
	w.awaitRequests(sinks)
	w.putNamed("healthy", "in", w.URL+"/healthy", 0)
	w.awaitDelivered("healthy", records)
	w.awaitState(api.ConnectorFailing, "503")
	w.handle(nil)
	w.awaitDelivered("s", records)
	w.awaitState(api.ConnectorRunning, "")
}

func TestIdleSinksTakeNoMemoryFromABusyOne(t *testing.T) {
	w := start(t, smallMemory)
	release := w.hang()
	for i := range 20 {
		w.putNamed(fmt.Sprint("idle-", i), "replies", w.URL, 0)
	}
	w.putNamed("busy", "in", w.URL+"/hung", 600_000)
	w.produce("in", slices.Repeat([]string{strings.Repeat("x", sinkMemory/100)}, 12)...)
	w.awaitRequests(12) // a 21st of the memory holds three
	release()
	w.awaitDelivered("busy", 12)
}

func TestNewSinksRepeatNoRequestOfAnother(t *testing.T) {
	w := start(t, smallMemory)
	release := w.hang()
	w.produce("in", numbered(0, 8, 8)...)
	w.putNamed("slow", "in", w.URL+"/hung", 600_000)
	w.awaitRequests(8)
	for i := range 5 {
		w.putNamed(fmt.Sprint("new-", i), "in", newEndpoint(t).URL, 0)
	}
	w.awaitDelivered("new", 8)
	release()
	w.awaitDelivered("slow", 8)
	if n := len(w.requests()); n != 8 {
		t.Errorf("%d requests for 8 records", n)
	}
}
