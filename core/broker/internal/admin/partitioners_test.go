package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/wasm/javascript"
)

// keyPlacedBy returns a key that exactly some partitioners put into the first of two partitions.
func keyPlacedBy(partitioners metadata.Partitioners) []byte {
	for n := 0; ; n++ {
		if key := fmt.Append(nil, "key", n); shuffle.RuleOut(metadata.AllPartitioners, key, 1, 2) == partitioners {
			return key
		}
	}
}

// disputedKey belongs into partition 0 for librdkafka alone.
func disputedKey() []byte { return keyPlacedBy(metadata.CRC32) }

func (s counting) stored() *metadata.Derivation { return s.Parts.Meta.Image().Derivation("out") }

func TestASecondPartitionerKeepsTheTotals(t *testing.T) {
	for _, first := range []metadata.Partitioners{metadata.Murmur2, metadata.CRC32, metadata.FNV1a} {
		s, key := newCounting(t), keyPlacedBy(first)
		s.put(t, "in", 0, key)
		s.put(t, "in", 0, key)
		s.expect(t, 2, `{"count":2}`)
		if d := s.stored(); d.Shuffle != nil {
			t.Errorf("partitioner %d alone has repartitioned the derivation: %+v", first, d)
		}
		s.put(t, "in", 1, key)
		s.expect(t, 3, `{"count":3}`)
		s.put(t, "in", 0, key)
		s.expect(t, 4, `{"count":4}`)
	}
}

func TestTotalsStayInTheirOutputPartition(t *testing.T) {
	s, key := newCounting(t), disputedKey()
	brokertest.MakeTopic(t, s.Broker, "totals", 2)
	s.derive("in", "totals", api.Stage{Module: "aggregate"})
	s.put(t, "in", 0, key)
	brokertest.ReadN(t, s.Broker, "totals", 0, 1)
	s.put(t, "in", 1, key)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "totals", 0, 2), `{"count":1}`, `{"count":2}`)
	_, err := s.AlterDerivation(t.Context(), "totals", api.DerivationChange{StartFrom: api.StartEarliest}, nil)
	s.check(err)
	brokertest.WantValues(t, brokertest.ReadN(t, s.Broker, "totals", 0, 4)[2:], `{"count":1}`, `{"count":2}`)
}

// Each partition alone fits a partitioner. The one with the older records is the last to show that they differ.
func TestAWindowFindsTheSecondPartitionerInABacklog(t *testing.T) {
	s, key := newCounting(t), keyPlacedBy(metadata.CRC32)
	brokertest.MakeTopic(t, s.Broker, "windows", 1)
	put := func(partition int32, key []byte, minute int64, size int) {
		r := record.Record{Key: key, Value: make([]byte, size), Timestamp: 1_600_000_020_000 + minute*60_000}
		_, err := s.ProduceRecords(t.Context(), "in", []broker.InputRecord{{Partition: partition, Record: r}})
		s.check(err)
	}
	for range 20 {
		put(0, keyPlacedBy(metadata.AllPartitioners), 0, 900_000)
	}
	put(0, key, 0, 1)
	put(0, key, 2, 1)
	put(1, key, 0, 1)
	put(1, key, 2, 1)
	_, _, err := s.PutDerivation(t.Context(), "windows", api.DerivationSpec{
		Topic: "in", Output: "windows", IdleTimeoutMS: api.IdleTimeoutOff, Stages: []api.Stage{{Module: "aggregate", Config: []byte(`{"size":"1m","grace":"0s"}`)}},
	}, nil)
	s.check(err)
	if got := strings.Join(brokertest.ReadN(t, s.Broker, "windows", 0, 2), ""); !strings.Contains(got, `"count":20`) || strings.Contains(got, `"count":1`) {
		t.Errorf("the windows are %s, want the counts 20 and 2", got)
	}
}

func TestARecordThatAnotherPartitionHasOvertakenIsNotDiscarded(t *testing.T) {
	s, key := newCounting(t), disputedKey()
	brokertest.MakeTopic(t, s.Broker, "windows", 1)
	put := func(partition int32, minutes ...int64) {
		for _, minute := range minutes {
			r := record.Record{Key: key, Value: []byte("{}"), Timestamp: 1_600_000_020_000 + minute*60_000}
			_, err := s.ProduceRecords(t.Context(), "in", []broker.InputRecord{{Partition: partition, Record: r}})
			s.check(err)
		}
	}
	await := func(what string, done func(*api.Derivation) bool) {
		replicatest.Await(t, what, func() bool {
			d, err := s.Derivation(t.Context(), "windows")
			return err == nil && done(d)
		})
	}
	alter := func(change api.DerivationChange) {
		_, err := s.AlterDerivation(t.Context(), "windows", change, nil)
		s.check(err)
	}
	_, _, err := s.PutDerivation(t.Context(), "windows", api.DerivationSpec{
		Topic: "in", Output: "windows", IdleTimeoutMS: api.IdleTimeoutOff,
		Stages: []api.Stage{{Module: "aggregate", Config: []byte(`{"size":"1m","grace":"0s"}`), OnError: api.OnErrorDrop}},
	}, nil)
	s.check(err)
	put(0, 0, 2)
	brokertest.ReadN(t, s.Broker, "windows", 0, 1)
	put(1, 0, 2)
	await("the derivation pauses", func(d *api.Derivation) bool {
		if d.Account != nil && d.Account.Discarded.Records > 0 {
			t.Fatalf("the account is %+v", d.Account)
		}
		return strings.Contains(d.PauseReason, "partition 1: the record at offset 0 is for a window that another partition had closed")
	})
	alter(api.DerivationChange{Paused: new(false)})
	await("the record is discarded", func(d *api.Derivation) bool { return d.Account != nil && d.Account.Discarded.Records == 1 })
	alter(api.DerivationChange{StartFrom: api.StartEarliest})
	if got := brokertest.ReadN(t, s.Broker, "windows", 0, 2)[1]; !strings.Contains(got, `"count":2`) {
		t.Errorf("after a replay, the first window is %s", got)
	}
}

// A replay keeps the partitioner, and the state stays where it is whichever stages follow.
func TestAnUpdateAfterAReplayKeepsThePartitioner(t *testing.T) {
	s, key := newCounting(t), disputedKey()
	brokertest.MakeTopic(t, s.Broker, "firsts", 1)
	unique := api.Stage{Module: "unique", ID: "seen", Config: []byte(`{"within":"1d"}`)}
	s.derive("in", "firsts", unique)
	s.put(t, "in", 0, key)
	brokertest.ReadN(t, s.Broker, "firsts", 0, 1)
	s.put(t, "in", 1, key)
	replicatest.Await(t, "the derivation is repartitioned", func() bool { return s.Parts.Meta.Image().Derivation("firsts").Shuffle != nil })
	_, err := s.AlterDerivation(t.Context(), "firsts", api.DerivationChange{StartFrom: api.StartEarliest}, nil)
	s.check(err)
	brokertest.ReadN(t, s.Broker, "firsts", 0, 2)
	s.derive("in", "firsts", unique, api.Stage{Module: "aggregate"})
	s.put(t, "in", 0, key)
	var a *api.Account
	replicatest.Await(t, "the records are counted", func() bool {
		d, err := s.Derivation(t.Context(), "firsts")
		s.check(err)
		a = d.Account
		return a != nil && a.Records == 3
	})
	if a.Filtered.Records != 2 {
		t.Errorf("unique has forgotten the key: %+v", a)
	}
}

func TestAnOlderDerivationReportsAKeyInTwoPartitions(t *testing.T) {
	s := counting{newGroupingSandbox(t)}
	wasm, err := plugins.Module("aggregate")
	s.check(err)
	aggregate := brokertest.Push(t, s.Broker, "aggregate", wasm)
	for name, c := range map[string]struct {
		plugin      api.Stage
		left, right []byte
		split       bool
	}{
		"one-key":  {aggregate, []byte("a"), []byte("a"), true},
		"two-keys": {aggregate, []byte("a"), []byte("b"), false},
		"keyless":  {aggregate, nil, nil, true},
		"unique":   {api.Stage{Module: "unique", Config: []byte(`{"within":"1d"}`)}, nil, nil, false},
	} {
		brokertest.MakeTopic(t, s.Broker, name, 2)
		brokertest.MakeTopic(t, s.Broker, name+"-out", 1)
		s.put(t, name, 0, c.left)
		s.put(t, name, 1, c.right)
		put, err := s.Parts.Derivations.DerivationCommand(t.Context(), name+"-out",
			api.DerivationSpec{Topic: name, Output: name + "-out", Stages: []api.Stage{c.plugin}}, nil)
		s.check(err)
		put.Grouping = nil // as in release 0.4.0
		_, err = s.Parts.Changes.Serve(t.Context(), put, "")
		s.check(err)
		replicatest.Await(t, name+" is sampled", func() bool { // a slow sample is given up
			d, err := s.Derivation(t.Context(), name+"-out")
			if s.check(err); d.SplitGroups && !c.split {
				t.Fatalf("%s is reported: %q", name, d.Warnings)
			}
			return d.SplitGroups == c.split
		})
	}
}

func TestAnUnknownPartitionerKeepsTheTotals(t *testing.T) {
	s, key := newCounting(t), keyPlacedBy(0)
	for n := range 4 {
		s.put(t, "in", int32(n%2), key)
		s.expect(t, n+1, fmt.Sprintf(`{"count":%d}`, n+1))
	}
}

var rekeyInPlace = api.Stage{Module: "rekey", Config: []byte(`{"fields":["none"],"on_missing":"keep","on_invalid":"keep"}`)}

func TestUpstreamChangeThatMovesKeys(t *testing.T) {
	s, key := newCounting(t), disputedKey()
	brokertest.MakeTopic(t, s.Broker, "origin", 2)
	// unique is repartitioned, but keys stay in place.
	for n, stage := range []api.Stage{{Module: "pass"}, uniqueValues, rekeyInPlace} {
		s.derive("origin", "in", stage)
		s.put(t, "origin", 0, key)
		s.expect(t, n+1, fmt.Sprintf(`{"count":%d}`, n+1))
	}
}

// A module of the user may keep its state by something else that the producers partition by.
func TestAModuleFollowsAnUnknownPartitioner(t *testing.T) {
	s, key := counting{newGroupingSandbox(t)}, keyPlacedBy(0)
	wasm, err := javascript.Module("count.js", []byte(`export function transform(record, out) {
		const count = Number(wasmill.state.get("all")) + 1;
		wasmill.state.put("all", count);
		out.keepValue({count});
	}`))
	s.check(err)
	brokertest.MakeTopic(t, s.Broker, "origin", 2)
	s.derive("origin", "in", api.Stage{Module: "pass"})
	s.derive("in", "out", brokertest.Push(t, s.Broker, "count", wasm))
	s.put(t, "origin", 0, key)
	s.put(t, "origin", 0, disputedKey())
	s.expect(t, 2, `{"count":2}`)
	if d := s.stored(); d.Shuffle != nil {
		t.Errorf("it is repartitioned: %+v", d)
	}
	s.derive("origin", "in", rekeyInPlace)
	s.put(t, "origin", 0, key)
	replicatest.Await(t, "the derivation pauses", func() bool {
		d, err := s.Derivation(t.Context(), "out")
		return err == nil && strings.Contains(d.PauseReason, "away from its state") && d.SplitGroups
	})
}
