package broker_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// trio is three brokers, each with a replica of the topic orders and its two records.
type trio struct {
	t       *testing.T
	brokers [3]*broker.Broker
	options [3]broker.Options
}

const early, late = "the early record", "the late record"

func newTrio(t *testing.T) *trio {
	t.Helper()
	c := &trio{t: t}
	for i := range c.brokers {
		c.brokers[i], c.options[i] = memberAt(t, c.brokers[0])
	}
	createTopic(t, c.brokers[0], "orders", 1)
	produce(t, c.brokers[0], "orders", 0, early)
	produce(t, c.brokers[0], "orders", 0, late)
	for i := range c.brokers {
		c.awaitRecords(i)
	}
	brokersOf(t, c.brokers[0], func(all []api.Broker) bool {
		return !slices.ContainsFunc(all, func(b api.Broker) bool { return b.Metadata == api.MetadataLearner })
	})
	return c
}

func (c *trio) reopen(i int) { c.brokers[i] = openMember(c.t, listenAgain(c.t, c.options[i])) }

// find returns where a broker stores a value; the name is "" if it does not.
func (c *trio) find(i int, value string) (name string, pos int64) {
	segments, _ := filepath.Glob(filepath.Join(c.options[i].DataDir, "partitions", "orders.*", "0", "*.seg"))
	for _, name := range segments {
		data, _ := os.ReadFile(name) // a rebuild may remove it
		if at := bytes.Index(data, []byte(value)); at >= 0 {
			return name, int64(at)
		}
	}
	return "", 0
}

// rot changes a byte of a stored value.
func (c *trio) rot(i int, value string) {
	name, pos := c.find(i, value)
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("?"), pos); err != nil {
		c.t.Fatal(err)
	}
}

func (c *trio) awaitRecords(i int) {
	c.t.Helper()
	replicatest.Await(c.t, "the replica has its records", func() (all bool) {
		name, _ := c.find(i, early)
		c.brokers[i].EachPartition(func(_ string, p api.PartitionState) { all = p.HighWatermark == 2 })
		return all && name != ""
	})
}

// repair returns the brokers after a whole repair.
func (c *trio) repair() []api.Broker {
	if err := c.brokers[0].Repair(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
	return brokersOf(c.t, c.brokers[0], func(all []api.Broker) bool {
		return !slices.ContainsFunc(all, func(b api.Broker) bool { return b.Verifying || b.State != api.BrokerServing })
	})
}

// TestReadRepairsTheLeader: a leader that finds damage in a fetch hands over, and is rebuilt without a restart.
func TestReadRepairsTheLeader(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	leader := -1
	brokersOf(t, c.brokers[0], func(all []api.Broker) bool {
		leader = slices.IndexFunc(all, func(b api.Broker) bool { return b.Leads > 0 })
		return leader >= 0
	})
	c.rot(leader, early)
	resp, err := c.brokers[leader].Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "orders"}}})
	if err != nil {
		t.Fatal(err)
	}
	resp.Release()
	c.awaitRecords(leader)
	got, _ := read(t, c.brokers[leader], "orders", 0, 0)
	wantValues(t, got, early, late)
}

func TestRepairFindsWhatNobodyReads(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.rot(2, early)
	c.repair()
	c.awaitRecords(2)
}

// TestDamagedReplicaStartsFirst: a replica is also rebuilt if its partition has no leader when the damage is found.
func TestDamagedReplicaStartsFirst(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	for _, b := range c.brokers {
		closeBroker(t, b)
	}
	c.rot(0, early)
	for i := range c.brokers {
		c.reopen(i)
	}
	c.awaitRecords(0)
}

// TestLastGoodCopyIsKept: a damaged replica is not deleted if the others have damage too, which nobody has noticed yet.
func TestLastGoodCopyIsKept(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	closeBroker(t, c.brokers[2])
	c.rot(0, late)
	c.rot(1, late)
	c.rot(2, early)
	c.reopen(2)
	brokersOf(t, c.brokers[0], func(all []api.Broker) bool { return all[0].Failing+all[1].Failing > 0 })
	after := c.repair()
	if name, _ := c.find(2, late); name == "" || after[2].Rebuilt != 0 || after[2].Failing != 1 {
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
	t.Parallel()
	c := newTrio(t)
	closeBroker(t, c.brokers[2])
	c.rot(2, early)
	disk := undeletable{vfs.OS(), make(chan time.Time, 3)}
	c.options[2].FS = disk
	c.reopen(2)
	_, second, third := <-disk.tries, <-disk.tries, <-disk.tries
	all := brokersOf(t, c.brokers[2], func([]api.Broker) bool { return true })
	if pause := third.Sub(second); pause < 2*time.Second || all[2].Rebuilt != 0 {
		t.Errorf("the third attempt came after %v, and %d count as rebuilt", pause, all[2].Rebuilt)
	}
}
