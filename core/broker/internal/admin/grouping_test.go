package admin_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

var uniqueValues = api.Stage{Module: "unique", Config: json.RawMessage(`{"by":"value","within":"1d"}`)}

func newGroupingSandbox(t *testing.T) sandbox { return groupingSandboxWith(t, broker.Options{}) }

func groupingSandboxWith(t *testing.T, o broker.Options) sandbox {
	s := newSandbox(t, brokertest.Start(t, o), "out")
	brokertest.MakeTopic(t, s.Broker, "in", 2)
	s.pushPlugin(t, "unique")
	return s
}

func (s sandbox) pushPlugin(t *testing.T, name string) {
	wasm, err := plugins.Module(name)
	s.check(err)
	brokertest.Push(t, s.Broker, name, wasm)
}

func aggregateWith(config string) api.Stage {
	return api.Stage{Module: "aggregate", Config: json.RawMessage(config)}
}

// The records have no key, and in the end no user, so they are in the same group under both settings.
func TestCountsByKeyDoNotContinueInOtherGroups(t *testing.T) {
	for _, tt := range []struct{ configs, want string }{
		{`{} {"by":"value.user"}`, `{"count":1}`},
		{`{} {"fields":["n"]} {"by":"value.user"}`, `{"count":1}`},
		{`{} {"size":"1h"} {"size":"1h","by":"value.user"} {"by":"value.user"}`, `{"count":1}`},
		{`{} {"by":"key","on_invalid":"drop"}`, `{"count":2}`},
	} {
		t.Run(tt.configs, func(t *testing.T) {
			s := newSandbox(t, brokertest.Start(t, broker.Options{}), "in", "out")
			s.pushPlugin(t, "aggregate")
			for n, config := range strings.Fields(tt.configs) {
				if s.derive("in", "out", aggregateWith(config)); n == 0 {
					brokertest.Produce(t, s.Broker, "in", 0, "{}")
					brokertest.ReadN(t, s.Broker, "out", 0, 1)
				}
			}
			brokertest.Produce(t, s.Broker, "in", 0, "{}")
			brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "out", 0, 2), `{"count":1}`, tt.want)
		})
	}
}

func TestExistingDerivationKeepsItsGroupsUntilAReplay(t *testing.T) {
	s := newGroupingSandbox(t)
	// As an older broker would create it:
	_, err := s.Parts.Changes.Serve(t.Context(), metadata.PutDerivation{
		Name: "out", Topic: "in", Output: "out", Stages: shape.StoredStages([]api.Stage{uniqueValues}), Retire: true,
	}, "")
	s.check(err)
	var output []string
	expect := func(split bool, values ...string) {
		t.Helper()
		output = append(output, values...)
		got := brokertest.ReadN(t, s.Broker, "out", 0, len(output))
		brokertest.WantValues(t, slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(output))...)
		d, err := s.Derivation(t.Context(), "out")
		s.check(err)
		if d.SplitGroups != split || (len(d.Warnings) > 0) != split || (d.Repartition == nil) != split {
			t.Errorf("%+v", d)
		}
	}
	brokertest.Produce(t, s.Broker, "in", 0, "a")
	brokertest.Produce(t, s.Broker, "in", 1, "a")
	expect(true, "a", "a")
	err = s.Parts.Derivations.Topics.AlterBy(t.Context(), "in", api.TopicChange{Partitions: 3}, admin.Plan{ValidateOnly: true})
	brokertest.WantError(t, err, errcode.InvalidPartitions)

	longer := uniqueValues
	longer.Config = json.RawMessage(`{"by":"value","within":"2d"}`)
	s.derive("in", "out", longer)
	brokertest.Produce(t, s.Broker, "in", 1, "a", "b")
	expect(true, "b")
	_, err = s.AlterDerivation(t.Context(), "out", api.DerivationChange{StartFrom: api.StartEarliest}, nil)
	s.check(err)
	expect(false, "a", "b")
}

func TestUpdateThatRegroupsState(t *testing.T) {
	s := newGroupingSandbox(t)
	s.derive("in", "out", api.Stage{Module: "unique", Config: json.RawMessage(`{"within":"1d"}`)})
	spec := api.DerivationSpec{Topic: "in", Output: "out", Stages: []api.Stage{uniqueValues}}
	_, _, err := s.PutDerivation(t.Context(), "out", spec, nil)
	brokertest.WantError(t, err, errcode.InvalidPipeline)
	spec.Stages[0].ID = "values"
	d, _, err := s.PutDerivation(t.Context(), "out", spec, nil)
	if err != nil || d.Repartition == nil {
		t.Fatalf("with a new id: %+v, %v", d, err)
	}
}

func TestStageThatKeepsKeys(t *testing.T) {
	s := newGroupingSandbox(t)
	byKey := api.Stage{Module: "unique", Config: json.RawMessage(`{"within":"1d"}`)}
	s.derive("in", "out", byKey)
	spec := api.DerivationSpec{Topic: "in", Output: "out", Stages: []api.Stage{brokertest.Push(t, s.Broker, "own", wasmtest.Rekey()), byKey}}
	_, _, err := s.PutDerivation(t.Context(), "out", spec, nil)
	brokertest.WantError(t, err, errcode.InvalidPipeline)
	spec.Stages[0].KeepsKeys, spec.Stages[0].OnError = true, api.OnErrorPause
	d, _, err := s.PutDerivation(t.Context(), "out", spec, nil)
	if err != nil || d.Repartition != nil || len(d.Warnings) > 0 {
		t.Fatalf("%+v, %v", d, err)
	}
	brokertest.Produce(t, s.Broker, "in", 0, "a")
	replicatest.Await(t, "the changed key pauses the derivation", func() bool {
		d, err := s.Derivation(t.Context(), "out")
		return err == nil && strings.Contains(d.PauseReason, "keeps_keys")
	})
}

// counting is a sandbox in which derivation "out" counts the records of "in" by key.
type counting struct{ sandbox }

func newCounting(t *testing.T) counting {
	s := counting{newGroupingSandbox(t)}
	for _, name := range []string{"aggregate", "pass"} {
		wasm, err := plugins.Module(name)
		s.check(err)
		brokertest.Push(t, s.Broker, name, wasm)
	}
	s.derive("in", "out", api.Stage{Module: "aggregate"})
	return s
}

func (s counting) put(t *testing.T, topic string, partition int32, key []byte) {
	t.Helper()
	_, err := s.ProduceRecords(t.Context(), topic, []broker.InputRecord{{Partition: partition, Record: record.Record{Key: key, Value: []byte("{}")}}})
	s.check(err)
}

// expect compares the last of n results.
func (s counting) expect(t *testing.T, n int, want string) {
	t.Helper()
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "out", 0, n)[n-1:], want)
}

func TestRecordsWithoutKeysFormOneGroup(t *testing.T) {
	s := newCounting(t)
	s.put(t, "in", 0, nil)
	s.put(t, "in", 1, nil)
	s.expect(t, 2, `{"count":2}`)
}

// TestRecordWithoutKeyAfterOthers begins with a key in the partition that the broker would choose, or in the other one.
func TestRecordWithoutKeyAfterOthers(t *testing.T) {
	key := disputedKey()
	for _, partition := range []int32{0, 1} {
		s := newCounting(t)
		s.put(t, "in", partition, key)
		s.expect(t, 1, `{"count":1}`)
		s.put(t, "in", 0, nil)
		s.put(t, "in", 1, []byte{})
		s.expect(t, 3, `{"count":2}`)
		s.put(t, "in", partition, key)
		s.expect(t, 4, `{"count":2}`)

		spec := api.DerivationSpec{Topic: "in", Output: "out", Stages: []api.Stage{{Module: "pass"}, {Module: "aggregate"}}}
		_, _, err := s.PutDerivation(t.Context(), "out", spec, new(uint64(1))) // the version that the caller has made
		s.check(err)
		_, _, err = s.PutDerivation(t.Context(), "out", spec, new(uint64(2)))
		brokertest.WantError(t, err, errcode.VersionConflict)
		s.put(t, "in", partition, key)
		s.expect(t, 5, `{"count":3}`)
		d, err := s.Derivation(t.Context(), "out")
		if s.check(err); d.SplitGroups || d.Paused {
			t.Errorf("%+v", d)
		}
		s.check(s.Parts.Derivations.Topics.AlterBy(t.Context(), "in", api.TopicChange{Partitions: 3}, admin.Plan{ValidateOnly: true}))
	}
}

// TestMergedSourcesKeepAKeyTogether writes one key through a derivation that keeps its partition, and one that hashes it.
func TestMergedSourcesKeepAKeyTogether(t *testing.T) {
	key := []byte("a")
	for _, late := range []bool{false, true} {
		s := newCounting(t)
		brokertest.MakeTopic(t, s.Broker, "kept", 2)
		brokertest.MakeTopic(t, s.Broker, "hashed", 1)
		feed := func(source string) {
			_, _, err := s.PutDerivation(t.Context(), source, api.DerivationSpec{Topic: source, Output: "in", Stages: []api.Stage{{Module: "pass"}}}, nil)
			s.check(err)
		}
		feed("hashed")
		s.put(t, "kept", 1-record.PartitionForKey(key, 2), key)
		if !late {
			feed("kept")
			s.put(t, "hashed", 0, key)
			s.expect(t, 2, `{"count":2}`)
			continue
		}
		s.put(t, "hashed", 0, key)
		s.expect(t, 1, `{"count":1}`)
		feed("kept")
		s.expect(t, 2, `{"count":2}`)
	}
}

// Only a tick can close these windows, and it has the same key in each partition.
func TestTickIsNoRecordOutsideItsPartition(t *testing.T) {
	s := newCounting(t)
	brokertest.MakeTopic(t, s.Broker, "windows", 1)
	_, _, err := s.PutDerivation(t.Context(), "windows", api.DerivationSpec{
		Topic: "in", Output: "windows", IdleTimeoutMS: 1000, Stages: []api.Stage{{Module: "aggregate", Config: []byte(`{"size":"1s","grace":"0s"}`)}},
	}, nil)
	s.check(err)
	keys := map[int32][]byte{}
	for key := byte('a'); len(keys) < 2; key++ {
		keys[record.PartitionForKey([]byte{key}, 2)] = []byte{key}
	}
	var records []broker.InputRecord
	for partition, key := range keys {
		records = append(records, broker.InputRecord{
			Partition: partition, Record: record.Record{Key: key, Value: []byte("{}"), Timestamp: time.Now().UnixMilli()},
		})
	}
	_, err = s.ProduceRecords(t.Context(), "in", records)
	s.check(err)
	brokertest.ReadN(t, s.Broker, "windows", 0, 2)
	if d := s.Parts.Meta.Image().Derivation("windows"); d.Strays != metadata.StraysNone || d.Shuffle != nil {
		t.Errorf("the strays are %q, and the repartitioning is %+v", d.Strays, d.Shuffle)
	}
}

func TestDerivationsGetTheDefaultsOfTheFormatVersion(t *testing.T) {
	for hold, want := range map[int]int64{0: metadata.IdleTimeoutAuto, metadata.FloorVersion: 30_000} {
		s := groupingSandboxWith(t, broker.Options{HoldFormatVersion: hold})
		_, _, err := s.PutDerivation(t.Context(), "out", api.DerivationSpec{
			Topic: "in", Output: "out", IdleTimeoutMS: api.IdleTimeoutAuto,
			Stages: []api.Stage{brokertest.Push(t, s.Broker, "own", wasmtest.Rekey())},
		}, nil)
		s.check(err)
		image := s.Parts.Meta.Image()
		if got := image.Derivation("out").IdleTimeoutMS; got != want {
			t.Errorf("with the hold %d, the idle timeout is %d, want %d", hold, got, want)
		}
	}
}
