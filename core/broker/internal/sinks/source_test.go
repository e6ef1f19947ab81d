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
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const requestMemory = 16 << 20

func smallMemory(o *broker.Options) { o.Admission, _ = admission.New(requestMemory) }

func TestViewOutcomesRevealNothingUnmasked(t *testing.T) {
	w := start(t)
	w.view("masked", "in", 1)
	w.refuse("bad")
	w.produce("in", "k=edit#", "k=drop#", "key#=reject#", "k=trap#", "k=ebad#", "k=last")
	spec := w.spec()
	spec.Topic, spec.Order = "masked", api.SinkOrderPartition
	w.put(spec)
	halted := w.awaitState(api.ConnectorHalted, "offset 2")
	w.awaitCounts(api.SinkCounts{Delivered: 1, Filtered: 1, Lag: 4})

	spec.DeadLetterTopic = "dead"
	w.put(spec)
	w.pause(false)
	w.awaitCounts(api.SinkCounts{Delivered: 2, Filtered: 1, DeadLettered: 3})
	wantValues(t, w.bodies(), "edit", "ebad", "last")
	letters := w.records("dead")
	wantValues(t, valuesOf(letters), "", "", "ebad")
	wantValues(t, []string{headerOf(letters[0], sink.HeaderWithheld), headerOf(letters[0], "wasmill.offset")}, "true", "2")
	if seen := fmt.Sprintf("%s %v", halted.LastError, must(json.Marshal(letters))(t)); strings.Contains(seen, "#") ||
		letters[0].Key != nil || strings.Contains(headerOf(letters[0], sink.HeaderMessage), wasmtest.CommandMessage) {
		t.Errorf("unmasked data or a module's message is visible: %s", seen)
	}
}

func TestPendingRecordsPassTheNewView(t *testing.T) {
	w := start(t)
	w.view("masked", "in", 1)
	w.handle(func(out http.ResponseWriter, r request) {
		if strings.Contains(r.body, "#") {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	spec := w.spec()
	spec.Topic = "masked"
	w.put(spec)
	w.produce("in", "k=e1##", "k=e2##")
	w.awaitState(api.ConnectorFailing, "503")
	w.view("masked", "in", 2)
	w.awaitCounts(api.SinkCounts{Delivered: 2})
	wantValues(t, slices.Compact(w.bodies()), "e1#", "e1", "e2")

	// Earlier releases let a user point the view at another topic.
	point := func(topic string) {
		stages := w.Parts.Meta.Image().View("masked").Stages
		must(w.Parts.Changes.Serve(t.Context(), metadata.PutView{Name: "masked", Topic: topic, Stages: stages}, ""))(t)
	}
	w.produce("dead", "other", "topic", "here")
	point("dead")
	w.awaitState(api.ConnectorHalted, "another topic")
	point("in")
	w.pause(false)
	w.produce("in", "k=e3##")
	w.awaitCounts(api.SinkCounts{Delivered: 3})
	wantValues(t, slices.Compact(w.bodies()), "e1#", "e1", "e2", "e3")
}

func TestOnlyCommittedRecordsAreDelivered(t *testing.T) {
	w := start(t)
	spec := w.spec()
	spec.Order = api.SinkOrderPartition
	w.put(spec)
	txn := must(w.InitTransactions(w.admin, "t", api.TransactionInit{}))(t)
	must(w.ProduceRecordsIn(w.admin, txn, "in", inputs("aborted")))(t)
	txn = must(w.AbortTransaction(w.admin, "t", txn))(t)
	must(w.ProduceRecordsIn(w.admin, txn, "in", inputs("committed")))(t)
	w.produce("in", "plain")
	w.awaitCounts(api.SinkCounts{})
	must(w.CommitTransaction(w.admin, "t", txn, "", nil))(t)
	w.awaitCounts(api.SinkCounts{Delivered: 2})
	wantValues(t, w.bodies(), "committed", "plain")
}

func TestStartIsFixedAtCreation(t *testing.T) {
	w := start(t)
	w.topic("relaxed", 1, map[string]string{"flush": "relaxed"})
	w.produce("relaxed", "old")
	spec := w.spec()
	spec.Topic, spec.StartFrom = "relaxed", "latest"
	_, _, err := w.connectors().Put(w.admin, api.KindSink, "s", must(json.Marshal(spec))(t), broker.PutOptions{Paused: true})
	w.check(err)
	must(w.AlterTopic(w.admin, "relaxed", api.TopicChange{Partitions: 2}))(t)
	records := inputs("first", "added")
	records[0].Partition, records[1].Partition = 0, 1
	w.write("relaxed", records)
	w.awaitCounts(api.SinkCounts{Lag: 2})
	w.pause(false)
	w.awaitCounts(api.SinkCounts{Delivered: 2})
	wantValues(t, slices.Sorted(slices.Values(w.bodies())), "added", "first")
}

func TestDeletedRecordsAreReported(t *testing.T) {
	w := start(t)
	w.produce("in", "before")
	must(w.DeleteRecords(w.admin, "in", 0, 1))(t)
	// A sink that is still stopping could store the loss, which the first resume would then dismiss.
	_, _, err := w.connectors().Put(w.admin, api.KindSink, "s", must(json.Marshal(w.spec()))(t), broker.PutOptions{Paused: true})
	w.check(err)
	w.produce("in", "a", "b", "c")
	must(w.DeleteRecords(w.admin, "in", 0, 3))(t)
	for _, want := range []api.SinkCounts{{Skipped: 2, Lag: 1}, {Skipped: 2, Delivered: 1}} {
		w.awaitCounts(want)
		warnings := w.describe().Warnings
		for _, text := range []string{"2 of its records were not delivered", "retention or a purge has deleted", "resume the sink to accept that"} {
			if len(warnings) != 1 || !strings.Contains(warnings[0], text) {
				t.Errorf("the warnings are %q, want one with %q", warnings, text)
			}
		}
		if want.Lag > 0 {
			w.pause(false)
		}
	}
	await(t, func() string {
		w.pause(false) // dismisses the warning
		return differ("warnings", len(w.describe().Warnings), 0)
	})
	wantValues(t, w.bodies(), "c")
}

func TestDeletedSinkLeavesNoPosition(t *testing.T) {
	w := start(t)
	w.produce("in", "a")
	w.put(w.spec())
	w.awaitCounts(api.SinkCounts{Delivered: 1})
	origin := sink.Origin(w.describe().ID)
	if w.Parts.Origins.Ended(origin) || w.DeleteTopic(w.admin, "in") == nil {
		t.Error("the position or the topic of a sink can be removed")
	}
	w.check(w.connectors().Delete(w.admin, api.KindSink, "s", nil))
	if !w.Parts.Origins.Ended(origin) {
		t.Error("the position of a deleted sink is kept")
	}
	w.put(w.spec())
	w.awaitCounts(api.SinkCounts{Delivered: 1})
	wantValues(t, w.bodies(), "a", "a")
	if p := w.Parts.Catalog.Table().Topics.Get("in").Now().Places[0].Replica; p.Inflow().Fed {
		t.Error("a sink's position makes its source look like the output of a derivation, which stalls stream time")
	}
}

func TestSinkReadsOnlyWhatItsCreatorMay(t *testing.T) {
	w := start(t, func(o *broker.Options) { o.Auth = broker.AuthOptions{Mode: broker.AuthOn, AdminToken: adminToken} })
	w.view("masked", "in", 1)
	grant := func(operation, kind, name string) []api.ACL {
		acls := []api.ACL{{Principal: "User:ann", Operation: operation, ResourceType: kind, Name: name}}
		must(w.Security().AddACLs(w.admin, acls))(t)
		return acls
	}
	grant("alter", "sink", "s")
	read := grant("read", "view", "masked")
	ann := w.as(must(w.Security().CreateToken(w.admin, api.TokenSpec{Principal: "User:ann"}))(t).Token)
	spec := w.spec()
	w.wantError(w.tryPut(ann, spec), errcode.TopicAuthorizationFailed, "in")
	spec.Topic = "masked"
	w.check(w.tryPut(ann, spec))

	w.respond(http.StatusServiceUnavailable)
	w.produce("in", "k=1", "k=2")
	w.awaitRequests(1)
	must(w.Security().DeleteACLs(w.admin, read))(t)
	w.awaitState(api.ConnectorFailing, "User:ann")
	w.handle(nil)
	w.produce("in", "3")
	await(t, func() string { return differ("lag", min(w.describe().Status.Lag, 2), 2) })
	if slices.ContainsFunc(w.bodies(), func(body string) bool { return body != "1" }) {
		t.Errorf("%q were sent after the revocation", w.bodies())
	}
	grant("read", "view", "masked")
	w.awaitCounts(api.SinkCounts{Delivered: 3})
}

func TestLeaderMoves(t *testing.T) {
	t.Parallel()
	w := &world{t: t, endpoint: newEndpoint(t), admin: t.Context()}
	var brokers [3]*brokertest.Broker
	for i := range brokers {
		brokers[i], _ = brokertest.MemberAt(t, brokers[0], allowLoopback)
	}
	w.Broker = brokers[0]
	w.topic("in", 3, nil)
	await(t, func() string { return differ("error", w.tryPut(w.admin, w.spec()), nil) })
	const rounds, each = 3, 60
	for round := range rounds {
		for _, r := range inputs(numbered(round*each, each, 10)...) {
			r.Partition = record.PartitionForKey(r.Key, 3)
			await(t, func() string {
				result, err := w.ProduceOnce(w.admin, "in", string(r.Value), []broker.InputRecord{r})
				if err != nil {
					return err.Error()
				}
				return differ("error", result.Partitions[0].Error, nil)
			})
		}
		brokers[round].Parts.Catalog.HandOver(t.Context())
	}
	w.awaitCounts(api.SinkCounts{Delivered: rounds * each})
	wantKeyOrder(t, w.requests(), rounds*each)
}
