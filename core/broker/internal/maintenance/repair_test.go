package maintenance_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestReadRepairsTheLeader: a leader that finds damage in a fetch hands over, and is rebuilt without a restart.
func TestReadRepairsTheLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	leader := -1
	brokertest.BrokersOf(t, c.Brokers[0], func(all []api.Broker) bool {
		leader = slices.IndexFunc(all, func(b api.Broker) bool { return b.Leads > 0 })
		return leader >= 0
	})
	c.Rot(leader, brokertest.Early)
	resp, err := c.Brokers[leader].Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "orders"}}})
	if err != nil {
		t.Fatal(err)
	}
	resp.Release()
	c.AwaitRecords(leader)
	got, _ := brokertest.Read(t, c.Brokers[leader], "orders", 0, 0)
	brokertest.WantValues(t, got, brokertest.Early, brokertest.Late)
}

func TestRepairFindsWhatNobodyReads(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	c.Rot(2, brokertest.Early)
	c.Repair()
	c.AwaitRecords(2)
}

// TestDamagedReplicaStartsFirst: a replica is also rebuilt if its partition has no leader when the damage is found.
func TestDamagedReplicaStartsFirst(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	for _, b := range c.Brokers {
		brokertest.CloseBroker(t, b)
	}
	c.Rot(0, brokertest.Early)
	for i := range c.Brokers {
		c.Reopen(i)
	}
	c.AwaitRecords(0)
}

// TestLastGoodCopyIsKept: a damaged replica is not deleted if the others have damage too, which nobody has noticed yet.
func TestLastGoodCopyIsKept(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	brokertest.CloseBroker(t, c.Brokers[2])
	c.Rot(0, brokertest.Late)
	c.Rot(1, brokertest.Late)
	c.Rot(2, brokertest.Early)
	c.Reopen(2)
	brokertest.BrokersOf(t, c.Brokers[0], func(all []api.Broker) bool { return all[0].Failing+all[1].Failing > 0 })
	after := c.Repair()
	if name, _ := c.Find(2, brokertest.Late); name == "" || after[2].Rebuilt != 0 || after[2].Failing != 1 {
		t.Errorf("the last good copy of a record is in %q; brokers: %+v", name, after)
	}
}

// undeletable is a disk that cannot remove the replica of orders, and tells when that is tried.
type undeletable struct {
	vfs.FS
	tries chan time.Time
}

func (d undeletable) RemoveAll(name string) error {
	if replica, _ := filepath.Match("orders.*", filepath.Base(filepath.Dir(name))); !replica {
		return d.FS.RemoveAll(name)
	}
	select {
	case d.tries <- time.Now():
	default:
	}
	return os.ErrPermission
}

// TestFailingRepairBacksOff: each attempt has the others read their whole logs and change their leader.
func TestFailingRepairBacksOff(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	brokertest.CloseBroker(t, c.Brokers[2])
	c.Rot(2, brokertest.Early)
	disk := undeletable{vfs.OS(), make(chan time.Time, 3)}
	c.Options[2].FS = disk
	c.Reopen(2)
	_, second, third := <-disk.tries, <-disk.tries, <-disk.tries
	all := brokertest.BrokersOf(t, c.Brokers[2], func([]api.Broker) bool { return true })
	if pause := third.Sub(second); pause < 2*time.Second || all[2].Rebuilt != 0 {
		t.Errorf("the third attempt came after %v, and %d count as rebuilt", pause, all[2].Rebuilt)
	}
}

func TestScrubRepairsWithoutARequest(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	c := brokertest.NewTrio(t)
	brokertest.CloseBroker(t, c.Brokers[2])
	c.Options[2].ScrubInterval = 100 * time.Millisecond
	c.Reopen(2)
	c.AwaitRecords(2)
	c.Rot(2, brokertest.Early)
	c.AwaitRecords(2)
}
