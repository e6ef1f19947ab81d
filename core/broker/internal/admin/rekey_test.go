package admin_test

import (
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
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
	s.probe = brokertest.Push(t, s.Broker, "probe", wasmtest.Probe())
	s.derive("in", "out", s.with(`{"key":"ann"}`))
	if got, want := rekeyedRound(s), []int{1, 1, 1, 1 + rekeyPartitions}; !slices.Equal(got, want) {
		t.Errorf("records per partition %v, want %v", got, want)
	}
}
