package sinks_test

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/api"
)

func TestABacklogBehindAFailingRecordHoldsNoOtherKey(t *testing.T) {
	w := start(t)
	w.failBad(http.StatusServiceUnavailable)
	w.produce("in", slices.Concat([]string{"k0=000000-BAD"}, numbered(1, 5000, 1), numbered(6000, 600, 3))...)
	w.put(w.spec())
	w.awaitCounts(api.SinkCounts{Delivered: 400, Lag: 5201})

	w.pause(true) // the saved position has the backlog
	w.awaitState(api.ConnectorPaused, "")
	w.pause(false)
	w.produce("in", numbered(9000, 30, 3)...)
	w.awaitCounts(api.SinkCounts{Delivered: 420, Lag: 5211})

	w.respond(http.StatusOK)
	w.awaitCounts(api.SinkCounts{Delivered: 5631})
	wantKeyOrder(t, w.requests(), 5631)
}

func TestAPurgedBacklogIsSkipped(t *testing.T) {
	w := start(t)
	w.failBad(http.StatusServiceUnavailable)
	w.produce("in", slices.Concat([]string{"k0=BAD"}, numbered(0, 5000, 1), []string{"other=x"})...)
	w.put(w.spec())
	w.awaitCounts(api.SinkCounts{Delivered: 1, Lag: 5001})
	must(w.DeleteRecords(w.admin, "in", 0, 4991))(t)
	w.awaitCounts(api.SinkCounts{Delivered: 11, Skipped: 4991})
}

func TestStalledRepliesLeaveMemoryForOthers(t *testing.T) {
	w := start(t, smallMemory)
	var stalled atomic.Int32
	w.handle(func(out http.ResponseWriter, r request) {
		out.Write([]byte(strings.Repeat("x", 20_000)))
		out.(http.Flusher).Flush()
		if r.body == "endless" {
			stalled.Add(1)
			<-r.Context().Done()
		}
	})
	spec := w.spec()
	spec.HTTP.ReplyTopic, spec.TimeoutMS = "replies", 600_000
	w.put(spec)
	w.produce("in", slices.Repeat([]string{"endless"}, 4)...)
	await(t, func() string { return differ("stalled replies", stalled.Load(), 4) })
	w.produce("in", numbered(0, 100, 100)...)
	w.awaitCounts(api.SinkCounts{Delivered: 100, Lag: 4})
	if n := len(w.requests()); n != 104 {
		t.Errorf("the endpoint got %d requests for 104 records", n)
	}
}

func TestRepliesThatExceedTheirMemoryTogetherAllArrive(t *testing.T) {
	w := start(t, smallMemory)
	w.handle(func(out http.ResponseWriter, _ request) { out.Write(make([]byte, 900_000)) })
	w.produce("in", numbered(0, 32, 32)...)
	spec := w.spec()
	spec.HTTP.ReplyTopic, spec.TimeoutMS = "replies", 600_000
	w.put(spec)
	w.awaitCounts(api.SinkCounts{Delivered: 32})
	if n := w.options.Admission.SinkReplies.InUse(); n != 0 {
		t.Errorf("replies still hold %d bytes", n)
	}
}
