package reconcile_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// TestDeletedWhileAway has a broker come back with a partition whose topic was deleted meanwhile, which its own metadata has
// never heard of, as after a crash: the files go.
func TestDeletedWhileAway(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := brokertest.StartMember(t, nil)
	brokertest.StartMember(t, first)
	third, o := brokertest.MemberAt(t, first)
	brokertest.CloseBroker(t, third)
	made, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "gone", Replication: 1})
	if err != nil {
		t.Fatal(err)
	}
	if err := first.DeleteTopic(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	left := filepath.Join(o.DataDir, "partitions", fmt.Sprintf("gone.%d", made.ID))
	if err := os.MkdirAll(filepath.Join(left, "0"), 0o700); err != nil {
		t.Fatal(err)
	}
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	third = brokertest.OpenMember(t, o)
	brokertest.MakeTopic(t, third, "next", 1)
	replicatest.Await(t, "what is left is removed", func() bool {
		_, err := os.Stat(left)
		return os.IsNotExist(err)
	})
}

// A broker that has just come back must not refuse a change for good because its metadata is old.
func TestPipelineChangesAfterBeingAway(t *testing.T) {
	first := brokertest.StartMember(t, nil)
	brokertest.StartMember(t, first)
	third, o := brokertest.MemberAt(t, first)
	brokertest.CloseBroker(t, third)
	_, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Replication: 1})
	if err != nil {
		t.Fatal(err)
	}
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	third = brokertest.OpenMember(t, o)
	_, promote := third.PromotePipeline(t.Context(), "orders", nil)
	_, _, rollback := third.RollbackPipeline(t.Context(), "orders", 0, nil)
	_, _, set := third.SetPipeline(t.Context(), "orders", api.PipelineSpec{}, nil)
	for _, err := range []error{promote, rollback, set} { // there are no stages, but there is the topic
		if errcode.Is(err, errcode.UnknownTopicOrPartition) {
			t.Error(err)
		}
	}
}

// TestWithoutAQuorum takes two of three brokers away: writes and changes are refused in bounded time, as something to
// repeat, and what is committed can be read. When one is back all goes on.
func TestWithoutAQuorum(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := brokertest.StartMember(t, nil)
	second, o := brokertest.MemberAt(t, first)
	third := brokertest.StartMember(t, first)
	brokertest.MakeTopic(t, first, "orders", 1)
	brokertest.Produce(t, first, "orders", 0, "a", "b")
	brokertest.CloseBroker(t, second)
	brokertest.CloseBroker(t, third)
	for what, do := range map[string]func() error{
		"a write": func() error {
			_, err := first.ProduceBatches(t.Context(), "orders", 0, brokertest.Batch(t, "never"))
			return err
		},
		"a fetch of a topic that the others may know": func() error {
			resp, err := first.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "unheard-of"}}})
			if err != nil {
				return err
			}
			defer resp.Release()
			return resp.Partitions[0].Err
		},
		"a new topic": func() error {
			_, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: "never"})
			return err
		},
	} {
		began := time.Now()
		if err := do(); err == nil || !errcode.From(err).Retriable() {
			t.Errorf("%s without a quorum: %v", what, err)
		} else {
			t.Logf("%s is refused after %v: %v", what, time.Since(began), err)
		}
	}
	got, _ := brokertest.Read(t, first, "orders", 0, 0)
	brokertest.WantValues(t, got, "a", "b")
	if _, err := first.ResolveOffset(t.Context(), "orders", 0, broker.OffsetSpec{At: broker.OffsetEarliest}); err != nil {
		t.Errorf("the earliest offset without a quorum: %v", err)
	}
	var err error
	if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
		t.Fatal(err)
	}
	brokertest.OpenMember(t, o)
	replicatest.Await(t, "writes go on", func() bool {
		_, err := first.ProduceBatches(t.Context(), "orders", 0, brokertest.Batch(t, "c"))
		return err == nil
	})
}

// TestNothingPassesAnOldPipeline has a broker come back alone that leads a partition, and has not heard that its topic got a
// write pipeline: it takes no record, and shows no view, before it has the newest metadata.
func TestNothingPassesAnOldPipeline(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	first := brokertest.StartMember(t, nil)
	second, o2 := brokertest.MemberAt(t, first)
	third, o3 := brokertest.MemberAt(t, first)
	name := ""
	for i := 0; name == ""; i++ {
		topic, err := first.CreateTopic(t.Context(), api.TopicSpec{Name: fmt.Sprint("t", i), Replication: 1})
		if err != nil {
			t.Fatal(err)
		}
		if topic.State[0].Leader == o3.BrokerID {
			name = topic.Name
		}
	}
	brokertest.Produce(t, third, name, 0, "before")
	if _, _, err := first.PutModule(t.Context(), "commands", wasmtest.Commands(0)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := first.PutView(t.Context(), "seen", api.ViewSpec{Topic: name, Stages: []api.Stage{{Module: "commands"}}}, nil); err != nil {
		t.Fatal(err)
	}
	brokertest.CloseBroker(t, third)
	brokertest.SetPipeline(t, first, name, api.Stage{Module: "commands"})
	brokertest.CloseBroker(t, first)
	brokertest.CloseBroker(t, second)
	reopen := func(o broker.Options) *brokertest.Broker {
		var err error
		if o.Peer.Listener, err = net.Listen("tcp", o.Peer.Address); err != nil {
			t.Fatal(err)
		}
		return brokertest.OpenMember(t, o)
	}
	third = reopen(o3)
	if _, err := third.ProduceBatches(t.Context(), name, 0, brokertest.Batch(t, "d unchecked")); !errcode.Is(err, errcode.NotLeaderOrFollower) {
		t.Errorf("a record is taken without the newest metadata: %v", err)
	}
	seen, err := third.Fetch(t.Context(), broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "seen"}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := seen.Partitions[0].Err; !errcode.Is(err, errcode.NotLeaderOrFollower) {
		t.Errorf("a view is shown without the newest metadata: %v", err)
	}
	seen.Release()
	reopen(o2)
	replicatest.Await(t, "records are taken", func() bool {
		_, err := third.ProduceBatches(t.Context(), name, 0, brokertest.Batch(t, "d dropped", "k kept"))
		return err == nil
	})
	got, _ := brokertest.Read(t, third, name, 0, 0)
	brokertest.WantValues(t, got, "before", "k kept")
}
