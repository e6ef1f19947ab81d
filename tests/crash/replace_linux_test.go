package crash

import (
	"os"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// replace destroys a broker's disk and starts an empty broker at its address, under the old id or a new one. Other
// faults happen while the new broker copies its replicas.
func (f *fleet) replace(number int, sameID bool) {
	f.rest() // the cluster survives the loss of one disk only if it has all its copies
	f.until("three brokers vote", func() bool {
		all, err := f.impatient().Brokers(f.deadline())
		voters := slices.DeleteFunc(all, func(b client.Broker) bool { return b.Metadata == api.MetadataLearner })
		return f.tried(err) && len(voters) >= 3
	})
	lost, gone := f.ids[number], f.brokers[number]
	gone.Kill(f.t)
	f.brokers[number], f.diskLost = nil, true
	if err := os.RemoveAll(gone.Data); err != nil {
		f.t.Fatal(err)
	}
	if sameID {
		f.done["replaced under the old id"]++
		f.brokers[number] = f.launchAs(f.t, number, lost)
	} else {
		f.done["replaced under a new id"]++
		f.brokers[number] = f.launch(f.t, number)
	}
	f.brokers[number].WaitReady(f.t)
	f.fail()
	if sameID {
		return
	}
	f.until("the lost broker's replicas are elsewhere", func() bool {
		all, err := f.impatient().Brokers(f.deadline())
		return f.tried(err) && slices.ContainsFunc(all, func(b client.Broker) bool { return b.ID == lost && b.Partitions == 0 })
	})
	f.removeID(lost)
	f.diskLost = false
}
