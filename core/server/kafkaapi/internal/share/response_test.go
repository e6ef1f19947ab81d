package share

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/queuestate"
)

func deliveryAt(partition int32, offset int64) queues.Delivery {
	return queues.Delivery{Receipt: queuestate.Receipt{Place: queuestate.Place{Partition: partition, Offset: offset}}, Count: 1}
}

func TestAcquiredRecordsAscendInAnyOrderOfLeases(t *testing.T) {
	for seed := range uint64(500) {
		random, want := rand.New(rand.NewPCG(seed, 0)), map[int32][]int64{}
		var all []queues.Delivery
		for _, offset := range random.Perm(5) {
			d := deliveryAt(random.Int32N(3), int64(offset))
			all, want[d.Receipt.Partition] = append(all, d), append(want[d.Receipt.Partition], d.Receipt.Offset)
		}
		out := newResponse()
		if err := out.addRecords([16]byte{}, all); err != nil {
			t.Fatal(err)
		}
		for number, offsets := range want {
			var got []int64
			for _, r := range out.partition(partition{number: number}).AcquiredRecords {
				for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
					got = append(got, offset)
				}
			}
			if slices.Sort(offsets); !slices.Equal(got, offsets) {
				t.Fatalf("seed %d: partition %d has %v, want %v", seed, number, got, offsets)
			}
		}
	}
}

func TestOnlySuccessfullyAcceptedRecordsAreOmitted(t *testing.T) {
	a, topic := newAcks(false), [16]byte{1}
	for number := range int32(2) {
		a.add(partition{topic, number}, []batch{{FirstOffset: 1, LastOffset: 2, AcknowledgeTypes: []int8{1}}})
	}
	a.errs[partition{topic, 1}] = invalid("refused")
	var got []queuestate.Place
	leased := []queues.Delivery{deliveryAt(0, 0), deliveryAt(0, 1), deliveryAt(0, 2), deliveryAt(0, 3), deliveryAt(1, 1), deliveryAt(2, 1)}
	for _, d := range a.withoutAccepted(topic, leased) {
		got = append(got, d.Receipt.Place)
	}
	if want := []queuestate.Place{{Offset: 0}, {Offset: 3}, {Partition: 1, Offset: 1}, {Partition: 2, Offset: 1}}; !slices.Equal(got, want) {
		t.Errorf("the response has %v, want %v", got, want)
	}
}
