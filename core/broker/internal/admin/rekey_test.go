package admin_test

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

const rekeyPartitions = 4

// rekeyedRound sends each partition of "in" a record that gets a new key and one that gets a new value. It returns how
// many records each partition of "out" gains, sorted.
func rekeyedRound(s sandbox) []int {
	s.t.Helper()
	count := func() (counts []int, total int) {
		for p := range int32(rekeyPartitions) {
			values, _ := brokertest.Read(s.t, s.Broker, "out", p, 0)
			counts, total = append(counts, len(values)), total+len(values)
		}
		return counts, total
	}
	before, had := count()
	for p := range int32(rekeyPartitions) {
		brokertest.Produce(s.t, s.Broker, "in", p, "K", "k")
	}
	replicatest.Await(s.t, "all records are derived", func() bool {
		_, total := count()
		return total == had+2*rekeyPartitions
	})
	gained, _ := count()
	for p := range gained {
		gained[p] -= before[p]
	}
	slices.Sort(gained)
	return gained
}

func TestDerivedRecordGoesToThePartitionOfItsNewKey(t *testing.T) {
	s := sandbox{Broker: brokertest.Start(t, broker.Options{}), t: t}
	brokertest.MakeTopic(t, s.Broker, "in", rekeyPartitions)
	brokertest.MakeTopic(t, s.Broker, "out", rekeyPartitions)
	want := func(when string, counts ...int) {
		if got := rekeyedRound(s); !slices.Equal(got, counts) {
			t.Errorf("%s: records per partition %v, want %v", when, got, counts)
		}
	}
	// As an older broker would create it, without an agreement on the version:
	old := brokertest.Push(t, s.Broker, "rekey", wasmtest.Rekey())
	_, err := s.Parts.Changes.Serve(t.Context(), metadata.PutDerivation{
		Name: "out", Topic: "in", Output: "out", Stages: shape.StoredStages([]api.Stage{old}), Retire: true,
	}, "")
	s.check(err)
	want("before the upgrade", 2, 2, 2, 2)
	s.probe = brokertest.Push(t, s.Broker, "probe", wasmtest.Probe()) // agrees on the version
	for _, paused := range []bool{true, false} {
		_, err = s.AlterDerivation(t.Context(), "out", api.DerivationChange{Paused: &paused}, nil)
		s.check(err)
	}
	want("after the upgrade", 2, 2, 2, 2)
	s.derive("in", "out", s.with(`{"key":"ann"}`))
	want("after a replacement", 1, 1, 1, 1+rekeyPartitions)
}
