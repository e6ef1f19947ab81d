package coordination_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/errcode"
)

// restorable is a broker with a topic "orders" of one partition, and a backup of that partition with one record.
type restorable struct {
	*brokertest.Broker
	t                    *testing.T
	data, files, earlier string
}

func newRestorable(t *testing.T) *restorable {
	t.Helper()
	r := &restorable{t: t, data: t.TempDir(), earlier: t.TempDir()}
	r.Broker = brokertest.Start(t, broker.Options{DataDir: r.data})
	brokertest.MakeTopic(t, r.Broker, "orders", 1)
	brokertest.Put(t, r.Broker, "orders", 0, "old")
	found, err := filepath.Glob(filepath.Join(r.data, "partitions", "*"))
	if err != nil || len(found) != 1 {
		t.Fatalf("partition directories %q, %v", found, err)
	}
	r.files = found[0]
	r.restart(func() error { return os.CopyFS(r.earlier, os.DirFS(r.files)) })
	return r
}

func (r *restorable) restart(whileStopped func() error) {
	r.t.Helper()
	if err := errors.Join(r.Close(r.t.Context()), whileStopped()); err != nil {
		r.t.Fatal(err)
	}
	r.Broker = brokertest.Start(r.t, broker.Options{DataDir: r.data})
}

func (r *restorable) restore() {
	r.restart(func() error { return errors.Join(os.RemoveAll(r.files), os.CopyFS(r.files, os.DirFS(r.earlier))) })
}

func TestGroupReadsRecordsThatReplaceLostOnes(t *testing.T) {
	for _, written := range [][]string{{"n1"}, {"n1", "n2"}, {"n1", "n2", "n3"}} {
		r, ctx := newRestorable(t), t.Context()
		read := func(name string) *member {
			m := joinAs(t, r.Broker, name, name, "orders")
			m.expect(0, "old")
			m.commit()
			return m
		}
		committed, uncommitted, transactional := read("committed"), read("uncommitted"), read("transactional")
		members := []*member{committed, uncommitted, transactional}
		brokertest.Put(t, r.Broker, "orders", 0, "lost1", "lost2")
		for _, m := range members {
			m.expect(0, "lost1", "lost2")
		}
		committed.commit()
		x, latest := transactAs(t, r.Broker, "x"), broker.OffsetSpec{At: broker.OffsetLatest}
		err := errors.Join(
			second(r.CommitTransaction(ctx, "x", x.tx, "transactional", &transactional.at)),
			second(r.ResetGroup(ctx, "reset", "orders", nil, broker.GroupPlace{Offset: 3})),
			second(r.JoinGroup(ctx, "latest", api.GroupJoin{Member: "latest", Topics: []string{"orders"}}, latest)))
		if err != nil {
			t.Fatal(err)
		}
		r.restore()
		for _, value := range written {
			brokertest.Put(t, r.Broker, "orders", 0, value)
		}
		for _, name := range []string{"reset", "latest"} {
			members = append(members, joinAs(t, r.Broker, name, name, "orders"))
		}
		for _, m := range members {
			stale := m.at
			m.b = r.Broker
			m.expect(0, written...)
			if len(stale.Offsets) > 0 {
				brokertest.WantCode(t, "a position from before the loss", r.CommitGroup(ctx, m.group, stale), errcode.IllegalGeneration)
			}
		}
	}
}

func TestNewLeaderEpochDoesNotRewindAGroup(t *testing.T) {
	r := newRestorable(t)
	m := joinAs(t, r.Broker, "g", "x", "orders")
	m.expect(0, "old")
	for _, value := range []string{"a", "b"} {
		brokertest.Put(t, r.Broker, "orders", 0, value)
		m.expect(0, value)
		r.restart(func() error { return nil })
		m.b = r.Broker
		m.expect(0)
	}
}

func TestGroupReadsARecreatedTopicFromItsStart(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	m := joinAs(t, b, "g", "x", "orders")
	for _, values := range [][]string{{"a1", "a2"}, {"b1"}, {"c1"}, {"d1", "d2"}} {
		brokertest.Put(t, b, "orders", 0, values...)
		m.expect(0, values...)
		m.commit()
		if err := b.DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		brokertest.MakeTopic(t, b, "orders", 1)
	}
}

func TestCommitBeyondTheEndIsRefused(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{}), t.Context()
	brokertest.MakeTopic(t, b, "orders", 1)
	m, x := joinAs(t, b, "g", "x", "orders"), transactAs(t, b, "x")
	beyond := m.at
	beyond.Offsets = []api.GroupOffset{{Topic: "orders", Offset: 1}}
	brokertest.WantCode(t, "commit", b.CommitGroup(ctx, "g", beyond), errcode.IllegalGeneration)
	brokertest.WantCode(t, "transaction", second(b.CommitTransaction(ctx, "x", x.tx, "g", &beyond)), errcode.TransactionAbortable)
	brokertest.Put(t, b, "orders", 0, "a", "b")
	m.expect(0, "a", "b")
}

func TestGroupChecksRemotePartitions(t *testing.T) {
	c := brokertest.StartCluster(t, 2)
	c.MakeTopic(t, "orders", 2)
	b, ctx := c.Brokers[0], t.Context()
	brokertest.Put(t, b, "orders", 1, "a")
	req := broker.FetchRequest{Partitions: []broker.FetchPartition{{Topic: "orders", Partition: 1}}}
	resp, err := b.Fetch(ctx, fetch.WithEpochs(req))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Release()
	p := fetch.EpochOf(&resp.Partitions[0])
	for epoch, want := range map[int32]int64{p.LeaderEpoch: 1, p.LeaderEpoch - 1: 0} {
		got, err := b.Parts.Consumers.Validate(ctx, "orders", 1, epoch, 5)
		if err != nil || got.Offset != want || got.TopicID != p.TopicID || got.LeaderEpoch != p.LeaderEpoch {
			t.Errorf("epoch %d: got %+v, %v; want offset %d", epoch, got, err, want)
		}
	}
	m := joinAs(t, b, "g", "x", "orders")
	m.at.Offsets = []api.GroupOffset{{Topic: "orders", Partition: 1, Offset: 2}}
	brokertest.WantCode(t, "a commit beyond the end", b.CommitGroup(ctx, "g", m.at), errcode.IllegalGeneration)
	brokertest.Put(t, b, "orders", 1, "b")
	m.commit()
}
