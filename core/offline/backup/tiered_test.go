package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/objectstore"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/vfs"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func tierIn(store string) func(*broker.Options) {
	return func(o *broker.Options) { o.Tier.Store, o.MaintainEvery = store, 20*time.Millisecond }
}

func (s served) state(t *testing.T) api.PartitionState {
	return must(s.broker.Topic(t.Context(), "t"))(t).State[0]
}

func (s served) allLetters(t *testing.T) (letters string) {
	for at, end := s.state(t).LogStartOffset, s.state(t).HighWatermark; at < end; {
		p := must(s.Fetch(t.Context(), client.FetchRequest{Partitions: []client.FetchFrom{{Topic: "t", Offset: at}}}))(t).Partitions[0]
		if p.NextOffset <= at {
			t.Fatalf("the fetch at %d returns %+v", at, p)
		}
		for _, value := range recordtest.ValuesFrom(t, p.Batches, at) {
			letters += value[:1]
		}
		at = p.NextOffset
	}
	return letters
}

// The first backup has an aborted record, which the broker forgets when it tiers it.
func TestBackupOfATieredTopic(t *testing.T) {
	ctx, store := t.Context(), t.TempDir()
	s, r := serve(t, t.TempDir(), tierIn(store)), repository(vfs.NewMem())
	s.append(t, "abc")
	tx := must(s.broker.InitTransactions(ctx, "x", api.TransactionInit{}))(t)
	must(s.broker.ProduceBatchesIn(ctx, tx, "t", 0, recordtest.Batch(t, strings.Repeat("X", 300<<10))))(t)
	must(s.broker.AbortTransaction(ctx, "x", tx))(t)
	s.append(t, "defghijklmnopqrstuvw")
	must(r.Create(ctx, s.options))(t)

	on, soon, never := "true", "1", "-2"
	must(s.broker.AlterTopic(ctx, "t", api.TopicChange{Config: map[string]*string{"remote.storage.enable": &on, "local.retention.ms": &soon}}))(t)
	replicatest.Await(t, "only the store has the records", func() bool { return s.state(t).Tier.LocalStartOffset == s.state(t).HighWatermark })
	must(s.broker.AlterTopic(ctx, "t", api.TopicChange{Config: map[string]*string{"local.retention.ms": &never}}))(t)
	s.append(t, "yz")
	must(r.Create(ctx, s.options))(t)
	// The partition's state is written again if maintenance has just removed the aborted transaction from it.
	if again := must(r.Create(ctx, s.options))(t); again.WrittenBytes > 1<<10 || again.ReadBytes > 600<<10 {
		t.Errorf("without a change, %d bytes were read and %d written", again.ReadBytes, again.WrittenBytes)
	}
	const want = "abcdefghijklmnopqrstuvwyz"
	verifyAll(t, r)
	m := must(r.Find(ctx, ""))(t)

	o := RestoreOptions{FS: vfs.OS(), DataDir: t.TempDir(), BrokerID: "1"}
	must(r.Restore(ctx, m, o))(t)
	if got := serve(t, o.DataDir).allLetters(t); got != want {
		t.Errorf("without a tier store, %q is restored", got)
	}

	o.DataDir, o.TierStore = t.TempDir(), must(objectstore.Open(store, "", os.Getenv, time.Hour))(t)
	cluster := must(r.Restore(ctx, m, o))(t).ClusterID
	copied := serve(t, o.DataDir, tierIn(store))
	if got, state := copied.allLetters(t), copied.state(t); got != want || state.SizeBytes > 1<<20 || state.Tier.RemoteBytes < 5<<20 {
		t.Errorf("with a tier store, %q is restored as %+v", got, state)
	}
	must(0, copied.broker.DeleteTopic(ctx, "t"))(t)
	replicatest.Await(t, "the restored cluster has no objects", func() bool {
		return len(must(filepath.Glob(filepath.Join(store, cluster, "topics", "*")))(t)) == 0
	})
	if got := s.allLetters(t); got != want {
		t.Errorf("the original has %q", got)
	}
}
