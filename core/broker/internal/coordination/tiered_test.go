package coordination_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

// tieredOrders returns a broker whose topic orders has "kept" and "plain" among aborted records, and only in the store.
func tieredOrders(t *testing.T) (b *brokertest.Broker, store string) {
	store = t.TempDir()
	// The cache holds almost nothing, so every reader waits for the store.
	b = brokertest.Start(t, broker.Options{MaintainEvery: 20 * time.Millisecond, Tier: broker.TierOptions{Store: store, CacheBytes: 1}})
	config := map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1"}
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "orders", Config: config}); err != nil {
		t.Fatal(err)
	}
	x, y := transactAs(t, b, "x"), transactAs(t, b, "y")
	for _, step := range []func(){
		func() { x.put("orders", 0, "aborted"); x.abort() },
		func() { x.put("orders", 0, "aborted"); y.put("orders", 0, "kept"); y.commit(); x.abort() },
		func() { brokertest.Put(t, b, "orders", 0, "plain") },
	} {
		step()
		replicatest.Await(t, "only the store has the records", func() bool {
			topic, err := b.Topic(t.Context(), "orders")
			return err == nil && topic.State[0].Tier.LocalStartOffset == topic.State[0].HighWatermark
		})
	}
	return b, store
}

// drain reads without a wait, like a client that takes a response without progress for the end of the log.
func drain(t *testing.T, b *brokertest.Broker, topic string) (values []string) {
	for at := int64(0); ; {
		some, next := brokertest.Read(t, b, topic, 0, at)
		if next == at {
			return values
		}
		values, at = append(values, some...), next
	}
}

func TestEveryReaderGetsTieredRecords(t *testing.T) {
	b, _ := tieredOrders(t)
	ctx, stages := t.Context(), brokertest.PushCommands(t, b)
	brokertest.MakeTopic(t, b, "copies", 1)
	if err := errors.Join(third(b.PutView(ctx, "seen", api.ViewSpec{Topic: "orders", Stages: stages}, nil)),
		third(b.PutDerivation(ctx, "d", api.DerivationSpec{Topic: "orders", Output: "copies", Stages: stages}, nil))); err != nil {
		t.Fatal(err)
	}
	want := []string{"kept", "plain"}
	brokertest.WantValues(t, brokertest.ReadN(t, b, "copies", 0, 2), want...)
	brokertest.WantValues(t, drain(t, b, "orders"), want...)
	brokertest.WantValues(t, drain(t, b, "seen"), want...)
	newWorker(t, b, "q", api.QueueSpec{Topic: "orders"}).expect("kept#1", "plain#1")

	var got []string
	for m := joinAs(t, b, "g", "m", "orders"); len(got) < len(want); {
		values, failed := m.fetch(long)
		if got = append(got, values...); len(failed) > 0 {
			t.Fatal(failed)
		}
	}
	brokertest.WantValues(t, got, want...)

	for _, uncommitted := range []bool{false, true} {
		got = nil
		for at := int64(0); len(got) < len(want); {
			f, err := broker.NewPartitions(b.Broker).Fetch(ctx, broker.DirectFetch{
				Partitions: []broker.DirectPartition{{Target: broker.Target{Topic: "orders", LeaderEpoch: -1}, Offset: at, MaxBytes: 1 << 20}},
				MinBytes:   1, MaxBytes: 1 << 20, Wait: long, Uncommitted: uncommitted,
			})
			if err != nil || f.Partitions[0].Err != nil {
				t.Fatal(err, f)
			}
			got, at = append(got, recordtest.ValuesOf(t, f.Partitions[0].Batches)...), f.Partitions[0].Next
			f.Release()
		}
		brokertest.WantValues(t, got, want...)
	}
}

func TestNoReaderSkipsAMissingObject(t *testing.T) {
	b, store := tieredOrders(t)
	objects, _ := filepath.Glob(filepath.Join(store, "*", "*", "0", "*"))
	first := slices.Min(objects)
	if err := os.Rename(first, filepath.Join(store, "away")); err != nil {
		t.Fatal(err)
	}
	_, failure := brokertest.FetchOne(t, b, "orders", 0)
	if !errcode.Is(failure, errcode.CorruptMessage) || !strings.Contains(failure.Detail, filepath.Base(first)) {
		t.Errorf("the fetch ends with %v", failure)
	}
	if topic, err := b.Topic(t.Context(), "orders"); err != nil || !strings.Contains(topic.State[0].Tier.Error, filepath.Base(first)) {
		t.Errorf("the topic is %+v, %v", topic, err)
	}
	brokertest.MakeTopic(t, b, "copies", 1)
	spec := api.DerivationSpec{Topic: "orders", Output: "copies", Stages: brokertest.PushCommands(t, b)}
	if err := third(b.PutDerivation(t.Context(), "d", spec, nil)); err != nil {
		t.Fatal(err)
	}
	replicatest.Await(t, "the derivation names the object", func() bool {
		d, err := b.Derivation(t.Context(), "d")
		return err == nil && len(d.Progress) == 1 && strings.Contains(d.Progress[0].Error, filepath.Base(first))
	})
	shows(t, b, "copies")
	if err := os.Rename(filepath.Join(store, "away"), first); err != nil {
		t.Fatal(err)
	}
	brokertest.WantValues(t, brokertest.ReadN(t, b, "copies", 0, 2), "kept", "plain")
}

func TestDeletedTopicLeavesNoObjects(t *testing.T) {
	b, store := tieredOrders(t)
	if err := b.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	brokertest.MakeTopic(t, b, "orders", 1)
	shows(t, b, "orders")
	replicatest.Await(t, "the store is empty", func() bool {
		objects, _ := filepath.Glob(filepath.Join(store, "*", "*", "0", "*"))
		registered, _ := filepath.Glob(filepath.Join(store, "*", "topics", "*"))
		return len(objects)+len(registered) == 0
	})
}

func TestEmptyMountPointGetsNoTieredRecords(t *testing.T) {
	b, store := tieredOrders(t)
	if err := errors.Join(os.Rename(store, filepath.Join(t.TempDir(), "unmounted")), os.Mkdir(store, 0o700)); err != nil {
		t.Fatal(err)
	}
	config := map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1"}
	if _, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "fresh", Config: config}); err != nil {
		t.Fatal(err)
	}
	brokertest.Put(t, b, "fresh", 0, "local")
	replicatest.Await(t, "the topic reports the store", func() bool {
		topic, err := b.Topic(t.Context(), "fresh")
		return err == nil && strings.Contains(topic.State[0].Tier.Error, "is not this cluster's tier store")
	})
	if entries, err := os.ReadDir(store); err != nil || len(entries) > 0 {
		t.Errorf("the mount point has %v, %v", entries, err)
	}
	shows(t, b, "fresh", "local")
	// The remedy for a lost object is a purge, so a reader must not be told that it is lost.
	request := brokertest.FetchOf("orders", 0, 0)
	request.MinBytes, request.Wait = 1, 20*time.Second
	resp, err := b.Fetch(t.Context(), request)
	if err == nil {
		defer resp.Release()
		err = resp.Partitions[0].Err
	}
	brokertest.WantCode(t, "read from the mount point", err, errcode.TierUnavailable)
}

func TestTieringNeedsAStore(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	_, err := b.CreateTopic(t.Context(), api.TopicSpec{Name: "t", Config: map[string]string{"remote.storage.enable": "true"}})
	if e := brokertest.WantCode(t, "create", err, errcode.InvalidConfig); !strings.Contains(e.Detail, "--tier-store") {
		t.Error(e)
	}
}
