package coordination_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/consume/groups"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// member is a consumer as a plain client is: it sends back what it was answered.
type member struct {
	t     testing.TB
	b     *brokertest.Broker
	group string
	at    api.GroupPosition
}

func joinAs(t testing.TB, b *brokertest.Broker, group, name string, topics ...string) *member {
	t.Helper()
	at, err := b.JoinGroup(t.Context(), group, api.GroupJoin{Member: name, Topics: topics}, broker.OffsetSpec{})
	if err != nil {
		t.Fatal(err)
	}
	return &member{t, b, group, *at}
}

// fetch returns the values that are new to the member, and how its partitions failed.
func (m *member) fetch(wait time.Duration) (values []string, failed []*errcode.Error) {
	m.t.Helper()
	got, err := m.b.FetchGroup(m.t.Context(), broker.GroupFetch{Group: m.group, At: m.at, MaxBytes: 1 << 20, MaxTotal: 1 << 24, Wait: wait})
	if err != nil {
		m.t.Fatal(err)
	}
	defer got.Release()
	m.at.Generation, m.at.Offsets = got.Generation, nil
	for i, p := range got.Partitions {
		if p.Err != nil {
			failed = append(failed, p.Err)
		}
		values = append(values, recordtest.ValuesFrom(m.t, p.Batches, got.Asked[i].Offset)...) // batches may begin before
		m.at.Offsets = append(m.at.Offsets, api.GroupOffset{Topic: p.Topic, Partition: p.Partition, Offset: p.NextOffset})
	}
	m.at.Offsets = append(m.at.Offsets, got.Ending...)
	slices.Sort(values)
	return values, failed
}

func (m *member) expect(wait time.Duration, want ...string) {
	m.t.Helper()
	if got, failed := m.fetch(wait); !slices.Equal(got, want) || len(failed) > 0 {
		m.t.Errorf("%s is given %q, want %q; %v", m.at.Member, got, want, failed)
	}
}

func (m *member) commit() {
	m.t.Helper()
	if err := m.b.CommitGroup(m.t.Context(), m.group, m.at); err != nil {
		m.t.Fatal(err)
	}
}

// long is a wait that ends with what it waits for.
const long = time.Minute

// TestGroupSharesATopic: members get the records of different partitions, those of one that leaves go on with another where it
// had committed, and a restart of the broker changes nothing.
func TestGroupSharesATopic(t *testing.T) {
	dir := t.TempDir()
	b, err := brokertest.Open(t.Context(), broker.Options{DataDir: dir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	brokertest.MakeTopic(t, b, "orders", 2)
	x := joinAs(t, b, "g", "x", "orders")
	brokertest.Put(t, b, "orders", 0, "a0")
	brokertest.Put(t, b, "orders", 1, "b0")
	x.expect(long, "a0", "b0")
	x.commit()
	y := joinAs(t, b, "g", "y", "orders")
	x.expect(long) // at once: it is told to give a partition up
	x.expect(0)
	brokertest.Put(t, b, "orders", 0, "a1")
	brokertest.Put(t, b, "orders", 1, "b1")
	x.expect(long, "a1")
	y.expect(long, "b1")
	y.commit()
	brokertest.Put(t, b, "orders", 1, "b2")
	y.expect(long, "b2") // and is not committed
	if err := b.Close(context.Background()); err != nil {
		t.Fatal(err)
	}

	b = brokertest.Start(t, broker.Options{DataDir: dir})
	x.b, y.b = b, b
	if err := b.LeaveGroup(t.Context(), "g", y.at); err != nil {
		t.Fatal(err)
	}
	x.expect(long, "b2")
	x.commit()
	g, err := b.Group(t.Context(), "g")
	if err != nil || g.State != api.GroupStable || g.Lag != 0 || len(g.Members) != 1 || g.Partitions[1].Offset != 3 || g.Partitions[1].Member != "x" {
		t.Errorf("the group is %+v, %v", g, err)
	}
	brokertest.WantCode(t, "a zombie's commit", b.CommitGroup(t.Context(), "g", y.at), errcode.UnknownMemberID)
	if err := b.LeaveGroup(t.Context(), "g", y.at); err != nil {
		t.Errorf("leaving twice: %v", err)
	}
}

// TestWaitEndsWithARebalance: who waits for records hears at once that it is to give up a partition, and who gets it reads on.
func TestWaitEndsWithARebalance(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 2)
	x := joinAs(t, b, "g", "x", "orders")
	started, over := time.Now(), make(chan struct{})
	go func() {
		defer close(over)
		x.expect(long)
		x.expect(0) // gives it up
	}()
	y := joinAs(t, b, "g", "y", "orders")
	<-over // until then, x owns the partition and may get its records
	if time.Since(started) >= long {
		t.Fatal("the rebalance did not end the wait")
	}
	brokertest.Put(t, b, "orders", 1, "b0")
	for deadline := time.Now().Add(long); ; {
		if got, _ := y.fetch(time.Second); len(got) == 1 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the partition never came")
		}
	}
}

// TestGroupBeginsWhereItIsTold: at the end, at records that are left, or where it was set to.
func TestGroupBeginsWhereItIsTold(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Put(t, b, "orders", 0, "a0", "a1")
	brokertest.Put(t, b, "orders", 0, "a2")
	if _, err := b.DeleteRecords(t.Context(), "orders", 0, 1); err != nil {
		t.Fatal(err)
	}
	at, err := b.JoinGroup(t.Context(), "latest", api.GroupJoin{Topics: []string{"orders"}}, broker.OffsetSpec{At: broker.OffsetLatest})
	if err != nil {
		t.Fatal(err)
	}
	latest := &member{t, b, "latest", *at}
	brokertest.Put(t, b, "orders", 0, "a3")
	latest.expect(long, "a3")
	early := joinAs(t, b, "earliest", "x", "orders")
	early.expect(long, "a1", "a2", "a3")
	early.commit()
	stale := early.at
	if _, err := b.ResetGroup(t.Context(), "earliest", "orders", nil, broker.GroupPlace{Offset: 3}); err != nil {
		t.Fatal(err)
	}
	brokertest.WantCode(t, "a commit of before the reset", b.CommitGroup(t.Context(), "earliest", stale), errcode.IllegalGeneration)
	early.expect(long, "a3")
	if _, err := b.ResetGroup(t.Context(), "earliest", "orders", []int32{0}, broker.GroupPlace{OffsetSpec: broker.OffsetSpec{At: broker.OffsetEarliest}, Offset: -1}); err != nil {
		t.Fatal(err)
	}
	early.expect(long, "a1", "a2", "a3")
}

// TestGroupBehindALostEnd: a group that has read more than there is, as records were lost, passes over none of those that are
// written afterwards.
func TestGroupBehindALostEnd(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.Put(t, b, "orders", 0, "a0", "a1")
	x := joinAs(t, b, "g", "x", "orders")
	beyond := groups.Offset{Partition: groupstate.Partition{Topic: "orders"}, Offset: 50}
	if _, err := b.Parts.Consumers.Coordinate(t.Context(), &groups.Request{Do: groups.Reset, Group: "g", Offsets: []groups.Offset{beyond}}); err != nil {
		t.Fatal(err)
	}
	x.expect(0)
	brokertest.Put(t, b, "orders", 0, "a2")
	x.expect(long, "a2")
	x.commit()
	if g, err := b.Group(t.Context(), "g"); err != nil || g.Partitions[0].Offset != 3 {
		t.Errorf("the group is %+v, %v", g, err)
	}
}

// TestGroupReadsAView: members get what the view shows, what it leaves out counts as read, and a deleted view costs nobody more
// than that.
func TestGroupReadsAView(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.MakeTopic(t, b, "other", 1)
	if _, _, err := b.PutView(t.Context(), "seen", api.ViewSpec{Topic: "orders", Stages: brokertest.PushCommands(t, b)}, nil); err != nil {
		t.Fatal(err)
	}
	x := joinAs(t, b, "g", "x", "seen", "other")
	brokertest.Put(t, b, "orders", 0, "ka", "d")
	x.expect(long, "ka")
	x.commit()
	if g, err := b.Group(t.Context(), "g"); err != nil || g.Lag != 0 || g.Partitions[1].Topic != "seen" || g.Partitions[1].Offset != 2 {
		t.Errorf("the group is %+v, %v", g, err)
	}
	if err := b.DeleteView(t.Context(), "seen", nil); err != nil {
		t.Fatal(err)
	}
	brokertest.Put(t, b, "other", 0, "o")
	joinAs(t, b, "g", "y", "other") // and with that the partitions are shared anew
	x.fetch(0)
	if g, err := b.Group(t.Context(), "g"); err != nil || len(g.Partitions) != 1 {
		t.Errorf("the group is %+v, %v", g, err)
	}
}

// TestGroupOutlastsItsTopics: a topic that is deleted costs its readers nothing of the others, neither records nor commits, and
// what is made under its name is read from where the group was told to begin in that.
func TestGroupOutlastsItsTopics(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	brokertest.MakeTopic(t, b, "other", 1)
	x := joinAs(t, b, "g", "x", "orders", "other")
	brokertest.Put(t, b, "orders", 0, "old0", "old1")
	brokertest.Put(t, b, "other", 0, "o0")
	x.expect(0, "o0", "old0", "old1")
	remake := func(meanwhile func()) {
		t.Helper()
		if err := b.DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		meanwhile()
		brokertest.MakeTopic(t, b, "orders", 1)
		brokertest.Put(t, b, "orders", 0, "new0", "new1", "new2")
	}
	remake(func() {
		x.expect(0)
		x.commit()
		x.commit() // the group knows by now
	})
	if g, err := b.Group(t.Context(), "g"); err != nil || !slices.ContainsFunc(g.Partitions, func(p api.GroupPartition) bool { return p.Topic == "other" && p.Offset == 1 }) {
		t.Errorf("the commit of the other topic is lost: %+v, %v", g, err)
	}
	x.expect(long, "new0", "new1", "new2")
	remake(func() {})
	if _, err := b.ResetGroup(t.Context(), "g", "orders", nil, broker.GroupPlace{Offset: 2}); err != nil {
		t.Fatal(err)
	}
	x.expect(long, "new2")
	if err := b.LeaveGroup(t.Context(), "g", x.at); err != nil {
		t.Fatal(err)
	}
	remake(func() {})
	at, err := b.JoinGroup(t.Context(), "g", api.GroupJoin{Member: "x", Topics: []string{"orders"}}, broker.OffsetSpec{At: broker.OffsetLatest})
	if err != nil {
		t.Fatal(err)
	}
	x.at = *at
	x.expect(0)
	brokertest.Put(t, b, "orders", 0, "new3")
	x.expect(long, "new3")
}

// TestAnyBrokerCoordinates: members ask different brokers, of which a third leads the group's partition; then another does.
func TestAnyBrokerCoordinates(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	c.MakeTopic(t, "orders", 3)
	const group = "g"
	c.Each(t, func(b *brokertest.Broker) error {
		_, err := b.Parts.Consumers.Open(t.Context())
		for number, p := range b.Parts.Catalog.Table().Topics.Get(catalog.GroupsTopic).Now().Replicas {
			c.Opened[fmt.Sprint(b.Parts.ID, catalog.GroupsTopic, number)] = p
		}
		return err
	})
	c.Lead(t, catalog.GroupsTopic, coordination.PartitionOf(group), 2)
	x, y := joinAs(t, c.Brokers[0], group, "x", "orders"), joinAs(t, c.Brokers[1], group, "y", "orders")
	for number := range int32(3) {
		brokertest.Put(t, c.Brokers[0], "orders", number, fmt.Sprint("p", number))
	}
	x.expect(0, "p0", "p1")
	x.commit()
	x.expect(0)
	y.b = c.Brokers[2]
	y.expect(0, "p2")
	y.commit()
	g, err := c.Brokers[1].Group(t.Context(), group)
	if err != nil || g.Lag != 0 || g.MemberCount != 2 {
		t.Errorf("the group is %+v, %v", g, err)
	}
	if all, err := c.Brokers[0].Groups(t.Context()); err != nil || len(all) != 1 || all[0].Name != group {
		t.Errorf("there are %+v, %v", all, err)
	}
}

// TestInternalTopic: nobody but the broker changes the topic that has the groups, or is shown it.
func TestInternalTopic(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	joinAs(t, b, "g", "x", "orders")
	for what, err := range map[string]error{
		"create":  second(b.CreateTopic(t.Context(), api.TopicSpec{Name: catalog.GroupsTopic})),
		"alter":   second(b.AlterTopic(t.Context(), catalog.GroupsTopic, api.TopicChange{Partitions: 9})),
		"delete":  b.DeleteTopic(t.Context(), catalog.GroupsTopic),
		"purge":   second(b.DeleteRecords(t.Context(), catalog.GroupsTopic, 0, 0)),
		"produce": second(b.ProduceBatches(t.Context(), catalog.GroupsTopic, 0, recordtest.Batch(t, "x"))),
		"derive":  third(b.PutDerivation(t.Context(), "d", api.DerivationSpec{Topic: "orders", Output: catalog.GroupsTopic}, nil)),
		"read":    second(b.JoinGroup(t.Context(), "g", api.GroupJoin{Topics: []string{catalog.GroupsTopic}}, broker.OffsetSpec{})),
	} {
		brokertest.WantCode(t, what, err, errcode.InvalidTopic)
	}
	if all, err := b.Topics(t.Context()); err != nil || len(all) != 1 {
		t.Errorf("there are %+v, %v", all, err)
	}
}

func second[T any](_ T, err error) error        { return err }
func third[T, U any](_ T, _ U, err error) error { return err }

func TestBadMembers(t *testing.T) {
	b := brokertest.Start(t, broker.Options{})
	brokertest.MakeTopic(t, b, "orders", 1)
	for what, c := range map[string]struct {
		group string
		join  api.GroupJoin
		want  errcode.Code
	}{
		"no topic":        {"g", api.GroupJoin{}, errcode.InvalidRequest},
		"an unknown one":  {"g", api.GroupJoin{Topics: []string{"none"}}, errcode.UnknownTopicOrPartition},
		"a bad group":     {"a b", api.GroupJoin{Topics: []string{"orders"}}, errcode.InvalidGroupID},
		"a bad name":      {"g", api.GroupJoin{Topics: []string{"orders"}, Member: "a/b"}, errcode.InvalidGroupID},
		"a bad assignor":  {"g", api.GroupJoin{Topics: []string{"orders"}, Assignor: "best"}, errcode.InvalidRequest},
		"a short session": {"g", api.GroupJoin{Topics: []string{"orders"}, SessionTimeoutMS: 100}, errcode.InvalidSessionTimeout},
	} {
		brokertest.WantCode(t, what, second(b.JoinGroup(t.Context(), c.group, c.join, broker.OffsetSpec{})), c.want)
	}
	zombie := api.GroupPosition{Member: "x", Generation: 3}
	brokertest.WantCode(t, "no group at all", b.CommitGroup(t.Context(), "g", zombie), errcode.UnknownMemberID)
	brokertest.WantCode(t, "no group at all", second(b.FetchGroup(t.Context(), broker.GroupFetch{Group: "g", At: zombie})), errcode.UnknownMemberID)
	brokertest.WantCode(t, "no group at all", second(b.Group(t.Context(), "g")), errcode.GroupIDNotFound)
	joinAs(t, b, "g", "y", "orders")
	brokertest.WantCode(t, "not a member", b.CommitGroup(t.Context(), "g", zombie), errcode.UnknownMemberID)
	brokertest.WantCode(t, "members", b.DeleteGroup(t.Context(), "g"), errcode.NonEmptyGroup)
}

func TestGroupsAndTransactionsUseTheStateBudget(t *testing.T) {
	b, ctx := brokertest.Start(t, broker.Options{CoordinatorStateBytes: 1}), t.Context()
	brokertest.MakeTopic(t, b, "orders", 1)
	join := api.GroupJoin{Topics: []string{"orders"}}
	brokertest.WantCode(t, "join", second(b.JoinGroup(ctx, "g", join, broker.OffsetSpec{})), errcode.Overloaded)
	brokertest.WantCode(t, "init", second(b.InitTransactions(ctx, "x", api.TransactionInit{})), errcode.Overloaded)
}
