package sinks_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
)

// whileStopped restarts the broker around a change of its files.
func (w *world) whileStopped(change func(dir string) error) {
	w.t.Helper()
	brokertest.CloseBroker(w.t, w.Broker)
	w.check(change(w.options.DataDir))
	w.open(w.options)
}

// idOf returns the id of a value, which must be the same in all requests so far.
func (w *world) idOf(value string) (id string) {
	w.t.Helper()
	await(w.t, func() string {
		for _, r := range w.requests() {
			if r.body != value {
				continue
			}
			if id != "" && id != r.id() {
				w.t.Fatalf("record %s has the ids %s and %s", value, id, r.id())
			}
			id = r.id()
		}
		return differ("a request with "+value, id != "", true)
	})
	return id
}

func TestAnUnrecognizedSnapshotReusesNoID(t *testing.T) {
	t.Run("topic", func(t *testing.T) { checkSnapshotIDs(t, "in") })
	t.Run("view", func(t *testing.T) { checkSnapshotIDs(t, "seen") })
}

// checkSnapshotIDs gives one offset to two records with the same timestamp.
func checkSnapshotIDs(t *testing.T, source string) {
	w, snapshot := start(t), t.TempDir()
	w.view("seen", "in", 1)
	spec := w.spec()
	spec.Topic = source
	w.put(spec)
	w.respond(http.StatusServiceUnavailable)
	w.produce("in", "k pending")
	w.idOf("k pending")
	w.whileStopped(func(dir string) error {
		const anchor = "anchor.json" // a snapshot keeps its inode
		return errors.Join(os.CopyFS(snapshot, os.DirFS(dir)),
			os.Remove(filepath.Join(snapshot, anchor)), os.Link(filepath.Join(dir, anchor), filepath.Join(snapshot, anchor)))
	})
	deliver := func(value string) string {
		w.respond(http.StatusOK)
		records := inputs(value)
		records[0].Timestamp = w.records("in")[0].Timestamp
		w.write("in", records)
		w.awaitCounts(api.SinkCounts{Delivered: 2})
		return w.idOf(value)
	}
	lost := deliver("k lost")
	w.options.DataDir = snapshot
	w.whileStopped(func(string) error { return nil })
	if id := deliver("k new"); id == lost {
		t.Errorf("two records have the id %s, so a receiver discards the second", id)
	}
	w.idOf("k pending")
}

// If two sinks had the same digest, a receiver could compute it too, and so test guesses of what the view hides.
func TestTheDigestBehindAViewHasASecret(t *testing.T) {
	w := start(t)
	w.view("seen", "in", 1)
	spec := w.spec()
	spec.Topic = "seen"
	w.put(spec)
	_, _, err := w.connectors().Put(w.admin, api.KindSink, "other", must(json.Marshal(spec))(t), broker.PutOptions{})
	w.check(err)
	w.produce("in", "k same")
	await(t, func() string {
		digests := map[string]bool{}
		for _, r := range w.requests() {
			digests[r.id()[strings.LastIndexByte(r.id(), '_'):]] = true
		}
		return differ("the number of digests", len(digests), 2)
	})
}

func TestAPendingRecordKeepsItsIDWhenItsViewChanges(t *testing.T) {
	w := start(t)
	w.view("seen", "in", 1)
	spec := w.spec()
	spec.Topic = "seen"
	w.put(spec)
	w.respond(http.StatusServiceUnavailable)
	w.produce("in", "eek")
	first := w.idOf("ee")
	w.view("seen", "in", 2)
	if second := w.idOf("e"); second != first {
		t.Errorf("the id %s became %s, so a receiver counts the record twice", first, second)
	}
}

func TestARecordInFlightKeepsItsIDAcrossAnUpgrade(t *testing.T) {
	w := start(t, func(o *broker.Options) { o.HoldFormatVersion = metadata.FloorVersion })
	w.put(w.spec())
	w.handle(func(response http.ResponseWriter, r request) {
		if r.body == "old" {
			response.WriteHeader(http.StatusInternalServerError)
		}
	})
	w.produce("in", "a=old")
	if id := w.idOf("old"); !strings.HasSuffix(id, "_0_0") {
		t.Errorf("the id %s is not that of the previous release", id)
	}
	must(w.Finalize(w.admin))(t)
	values := []string{"old"}
	await(t, func() string { // the sink notices the upgrade within a second
		value := strconv.Itoa(len(values))
		values = append(values, value)
		w.produce("in", value+"="+value)
		return differ("the id has a digest", strings.Contains(w.idOf(value), "_0_"+value+"_"), true)
	})
	w.whileStopped(func(string) error { w.respond(http.StatusOK); return nil })
	w.awaitCounts(api.SinkCounts{Delivered: int64(len(values))})
	for _, value := range values {
		w.idOf(value)
	}
}
