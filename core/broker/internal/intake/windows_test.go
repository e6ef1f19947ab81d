package intake_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const (
	minute = int64(60_000)
	epoch  = 1_600_000_020_000 // a full minute in the past
)

// site is a cluster in which each derivation is named after its output.
type site struct {
	*brokertest.Broker
	t      *testing.T
	writes int
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) builtin(name, config string) api.Stage {
	wasm, err := plugins.Module(name)
	s.must(err)
	stage := brokertest.Push(s.t, s.Broker, name, wasm)
	stage.Config = []byte(config)
	return stage
}

func (s *site) derive(source, output string, idleTimeoutMS int64, stage api.Stage) {
	s.t.Helper()
	brokertest.MakeTopic(s.t, s.Broker, output, 1)
	spec := api.DerivationSpec{Topic: source, Output: output, Stages: []api.Stage{stage}, IdleTimeoutMS: idleTimeoutMS}
	_, _, err := s.PutDerivation(s.t.Context(), output, spec, nil)
	s.must(err)
}

func event(partition int32, at int64, value string) []broker.InputRecord {
	return []broker.InputRecord{{Record: record.Record{Key: []byte("k"), Timestamp: epoch + at, Value: []byte(value)}, Partition: partition}}
}

// put writes one record for each time, once.
func (s *site) put(topic string, partition int32, value string, times ...int64) {
	s.t.Helper()
	for _, at := range times {
		s.writes++
		var err error
		replicatest.Await(s.t, "the partition takes the record", func() bool {
			_, err = s.ProduceOnce(s.t.Context(), topic, fmt.Sprint(s.writes), event(partition, at, value))
			return err == nil || !errcode.From(err).Retriable()
		})
		s.must(err)
	}
}

// awaitReason waits for what a derivation's next timer waits for.
func (s *site) awaitReason(name, reason string) {
	s.t.Helper()
	replicatest.Await(s.t, name+" waits for "+reason, func() bool {
		d, err := s.Derivation(s.t.Context(), name)
		return err == nil && len(d.Progress) == 1 && strings.HasPrefix(d.Progress[0].WaitingFor, reason)
	})
}

func (s *site) wantCounts(topic string, want ...int) {
	s.t.Helper()
	var got []int
	for _, value := range brokertest.ReadN(s.t, s.Broker, topic, 0, len(want)) {
		var window struct{ Count int }
		s.must(json.Unmarshal([]byte(value), &window))
		got = append(got, window.Count)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("the windows of %s have the counts %v, want %v", topic, got, want)
	}
}

func (s *site) route() {
	brokertest.MakeTopic(s.t, s.Broker, "routed", 1)
	brokertest.SetPipeline(s.t, s.Broker, "in", s.builtin("route", `{"routes":[{"when":"value.u exists","to":"routed"}]}`))
}

func TestEventTimeCrossesARoute(t *testing.T) {
	t.Parallel()
	s := &site{Broker: brokertest.NewTrio(t).Brokers[0], t: t}
	_, err := s.CreateTopic(t.Context(), api.TopicSpec{Name: "in", Partitions: 3, Replication: 1})
	s.must(err)
	s.route()
	windows := s.builtin("aggregate", `{"size":"1m","grace":"0s"}`)
	s.derive("routed", "direct", api.IdleTimeoutOff, windows)
	s.derive("routed", "copies", api.IdleTimeoutOff, brokertest.Push(t, s.Broker, "identity", wasmtest.Identity()))
	s.derive("copies", "indirect", api.IdleTimeoutOff, windows)

	s.put("in", 0, `{"u":1}`, 0, minute, 2*minute)
	s.put("in", 1, `{"u":1}`, 0, minute, 2*minute)
	for _, name := range []string{"direct", "indirect"} {
		s.awaitReason(name, "pipeline in, partition 2")
	}
	s.put("in", 2, `{"u":1}`, 0, minute)
	s.put("in", 2, `{}`, 2*minute) // it is not routed, and advances time all the same
	s.wantCounts("direct", 3, 3)
	s.wantCounts("indirect", 3, 3)
}

func TestEventTimeCrossesARouteThatOnlyTheModuleKnows(t *testing.T) {
	t.Parallel()
	s := &site{Broker: brokertest.Start(t, broker.Options{}), t: t}
	brokertest.MakeTopic(t, s.Broker, "in", 2)
	brokertest.MakeTopic(t, s.Broker, wasmtest.CommandTopic, 1)
	brokertest.SetPipeline(t, s.Broker, "in", brokertest.Commands(t, s.Broker))
	s.derive(wasmtest.CommandTopic, "counts", api.IdleTimeoutOff, s.builtin("aggregate", `{"size":"1m","grace":"0s"}`))
	s.put("in", 0, "x", 0, minute, 2*minute)
	s.awaitReason("counts", "pipeline in, partition 1")
	s.put("in", 1, "x", 0, minute, 2*minute)
	s.wantCounts("counts", 2, 2)
}

func TestRoutedRecordsDoNotHideProducers(t *testing.T) {
	t.Parallel()
	s := &site{Broker: brokertest.Start(t, broker.Options{}), t: t}
	brokertest.MakeTopic(t, s.Broker, "in", 1)
	s.route()
	s.derive("routed", "counts", api.IdleTimeoutOff, s.builtin("aggregate", `{"size":"1m","grace":"0s"}`))
	s.put("routed", 0, `{}`, 0)
	s.put("in", 0, `{"u":1}`, 0, 5*minute)
	s.awaitReason("counts", "producers of the source")
	s.put("routed", 0, `{}`, 1, minute)
	s.wantCounts("counts", 3)
}

func TestAnAbortedTransactionDoesNotAdvanceARoute(t *testing.T) {
	t.Parallel()
	s := &site{Broker: brokertest.Start(t, broker.Options{}), t: t}
	brokertest.MakeTopic(t, s.Broker, "in", 1)
	s.route()
	s.derive("routed", "counts", api.IdleTimeoutOff, s.builtin("aggregate", `{"size":"1m","grace":"0s"}`))
	s.put("in", 0, `{"u":1}`, -minute)
	in, err := s.InitTransactions(t.Context(), "t", api.TransactionInit{})
	s.must(err)
	send := func() {
		for _, at := range []int64{0, minute} {
			_, err := s.ProduceRecordsIn(t.Context(), in, "in", event(0, at, `{"u":1}`))
			s.must(err)
		}
	}
	send()
	in, err = s.AbortTransaction(t.Context(), "t", in)
	s.must(err)
	s.wantCounts("counts", 1)
	send()
	_, err = s.CommitTransaction(t.Context(), "t", in, "", nil)
	s.must(err)
	s.put("in", 0, `{"u":1}`, 1+minute, 2*minute)
	s.wantCounts("counts", 1, 1, 2)
}

func TestAnUnavailableTableStopsIdleTime(t *testing.T) {
	if testing.Short() {
		t.Skip("waits until a request gives up")
	}
	t.Parallel()
	s := &site{Broker: brokertest.Start(t, broker.Options{}), t: t}
	brokertest.MakeTopic(t, s.Broker, "in", 1)
	brokertest.MakeTopic(t, s.Broker, "raw", 1)
	_, err := s.CreateTopic(t.Context(), api.TopicSpec{Name: "rows", Config: map[string]string{"cleanup.policy": "compact"}})
	s.must(err)
	identity := brokertest.Push(t, s.Broker, "identity", wasmtest.Identity())
	_, _, err = s.PutDerivation(t.Context(), "rows", api.DerivationSpec{Topic: "raw", Output: "rows", Stages: []api.Stage{identity}}, nil)
	s.must(err)
	join := brokertest.Push(t, s.Broker, "join", wasmtest.Lookup("rows"))
	join.Config = []byte(`{"table":"rows"}`)
	brokertest.SetPipeline(t, s.Broker, "in", join)
	windows := s.builtin("aggregate", `{"size":"1000d"}`)
	s.derive("in", "direct", 1, windows)
	s.derive("in", "copies", 1, identity)
	s.derive("copies", "indirect", 1, windows)
	s.put("in", 0, `{}`, 0)
	const idle = "the wall clock, because the source is idle"
	s.awaitReason("indirect", idle)

	pause := func(paused bool) {
		_, err := s.AlterDerivation(t.Context(), "rows", api.DerivationChange{Paused: &paused}, nil)
		s.must(err)
	}
	pause(true)
	s.put("raw", 0, `{}`, 0)
	_, err = s.ProduceRecords(t.Context(), "in", event(0, 1, `{}`))
	brokertest.WantError(t, err, errcode.TableUnavailable)
	s.awaitReason("direct", "writes that the broker delays")
	s.awaitReason("indirect", "derivation copies, partition 0 (the broker delays its writes)")
	pause(false)
	s.awaitReason("direct", idle)
	s.awaitReason("indirect", idle)
}
