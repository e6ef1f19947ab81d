package txns_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
)

func wantCode(t *testing.T, got int16, want error) {
	t.Helper()
	if err := kerr.ErrorForCode(got); err != want { //nolint:errorlint // both are kerr's variables
		t.Errorf("got %v, want %v", err, want)
	}
}

// producer sends single requests to one broker.
type producer struct {
	t    *testing.T
	conn *kafkatest.Conn
	record.Transaction
}

func newProducer(t *testing.T) *producer {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	c.CreateTopic("orders", 2)
	p := &producer{t: t, conn: c.Nodes[0].Dial()}
	wantCode(t, p.init(func(*kmsg.InitProducerIDRequest) {}), nil)
	return p
}

func (p *producer) init(change func(*kmsg.InitProducerIDRequest)) int16 {
	q := kmsg.NewPtrInitProducerIDRequest()
	q.Version, q.TransactionalID, q.TransactionTimeoutMillis = 4, new(transactionalID), 600_000
	change(q)
	resp := kafkatest.Ask[*kmsg.InitProducerIDResponse](p.conn, q)
	if resp.ErrorCode == 0 {
		p.ProducerID, p.Epoch = resp.ProducerID, resp.ProducerEpoch
	}
	return resp.ErrorCode
}

func (p *producer) add(partitions ...int32) []kmsg.AddPartitionsToTxnResponseTopicPartition {
	return kafkatest.Ask[*kmsg.AddPartitionsToTxnResponse](p.conn, &kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: transactionalID, ProducerID: p.ProducerID, ProducerEpoch: p.Epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "orders", Partitions: partitions}},
	}).Topics[0].Partitions
}

func (p *producer) write(partition, sequence int32) int16 {
	batch := recordtest.Build(p.t, record.BuilderOptions{
		Attributes: record.AttrTransactional,
		Producer:   &record.Producer{ID: p.ProducerID, Epoch: p.Epoch, BaseSequence: sequence},
	}, recordtest.Values("v")...)
	return kafkatest.Ask[*kmsg.ProduceResponse](p.conn, &kmsg.ProduceRequest{
		Version: 9, TransactionID: new(transactionalID), Acks: -1, Topics: []kmsg.ProduceRequestTopic{{
			Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}},
		}},
	}).Topics[0].Partitions[0].ErrorCode
}

func (p *producer) end(version int16, commit bool) int16 {
	return kafkatest.Ask[*kmsg.EndTxnResponse](p.conn, &kmsg.EndTxnRequest{
		Version: version, TransactionalID: transactionalID, ProducerID: p.ProducerID, ProducerEpoch: p.Epoch, Commit: commit,
	}).ErrorCode
}

func (p *producer) addGroup() int16 {
	return kafkatest.Ask[*kmsg.AddOffsetsToTxnResponse](p.conn, &kmsg.AddOffsetsToTxnRequest{
		TransactionalID: transactionalID, ProducerID: p.ProducerID, ProducerEpoch: p.Epoch, Group: "g",
	}).ErrorCode
}

func (p *producer) commitOffset(offset int64) int16 {
	return kafkatest.Ask[*kmsg.TxnOffsetCommitResponse](p.conn, &kmsg.TxnOffsetCommitRequest{
		TransactionalID: transactionalID, ProducerID: p.ProducerID, ProducerEpoch: p.Epoch, Group: "g",
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: "orders", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}},
		}},
	}).Topics[0].Partitions[0].ErrorCode
}

func (p *producer) wantOffset(offset int64, err error) {
	p.t.Helper()
	got := kafkatest.Ask[*kmsg.OffsetFetchResponse](p.conn, &kmsg.OffsetFetchRequest{
		Version: 7, Group: "g", RequireStable: true,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{0}}},
	}).Topics[0].Partitions[0]
	if wantCode(p.t, got.ErrorCode, err); got.Offset != offset {
		p.t.Errorf("the group is at %d, want %d", got.Offset, offset)
	}
}

func TestLateWriteJoinsNoTransaction(t *testing.T) {
	p := newProducer(t)
	p.add(0, 1)
	wantCode(t, p.write(0, 0), nil)
	wantCode(t, p.end(3, false), nil)
	wantCode(t, p.write(1, 0), kerr.InvalidTxnState)
	wantCode(t, p.end(3, true), kerr.InvalidTxnState)

	p.add(0)
	wantCode(t, p.write(0, 2), kerr.OutOfOrderSequenceNumber) // which clients repair, so the commit stays possible
	wantCode(t, p.write(0, 1), nil)
	wantCode(t, p.end(3, true), nil)

	p.add(0)
	wantCode(t, p.write(1, 0), kerr.InvalidTxnState)
	wantCode(t, p.end(3, true), kerr.InvalidTxnState)
	wantCode(t, p.end(4, true), kerr.TransactionAbortable)
	wantCode(t, p.end(3, false), nil)
}

// A producer has given up an EndTxn and repeated it on another connection. The first one arrives during the next
// transaction, at the coordinator or at a broker that forwards it.
func TestLateEndTxnEndsNoTransaction(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 2})
	c.CreateTopic("orders", 2)
	dial := func(node *kafkatest.Node) *kafkatest.Conn {
		conn := node.Dial()
		q := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
		conn.Send(q)
		_, err := conn.Receive(q)
		must(t, err)
		return conn
	}
	p := &producer{t: t, conn: dial(c.Nodes[0])}
	replicatest.Await(t, "a coordinator", func() bool { return p.init(func(*kmsg.InitProducerIDRequest) {}) == 0 })
	service := broker.NewTransactionService(c.Nodes[0].Broker)
	for _, node := range c.Nodes {
		for _, commit := range []bool{true, false} {
			abandoned, unused := *p, *p
			abandoned.conn, unused.conn = node.Dial(), dial(node)
			wantCode(t, abandoned.add(0)[0].ErrorCode, nil)
			if code := p.end(3, commit); code != 0 { // its connection has not seen this transaction
				wantCode(t, code, kerr.ConcurrentTransactions)
				wantCode(t, p.end(3, commit), nil)
			}
			wantCode(t, p.add(1)[0].ErrorCode, nil)
			wantCode(t, abandoned.end(3, commit), kerr.ConcurrentTransactions)
			wantCode(t, unused.end(3, commit), kerr.ConcurrentTransactions)
			if s, err := service.Describe(c.Admin(), transactionalID); err != nil || s.State != "ongoing" {
				t.Fatalf("after the late request, the transaction is %+v, %v", s, err)
			}
			wantCode(t, p.end(3, !commit), nil)
		}
	}
}

// KafkaJS names no software and never retries an EndTxn. After a reconnection, only the coordinator accepts its request.
func TestEndTxnAfterAReconnection(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 2})
	c.CreateTopic("orders", 2)
	p := &producer{t: t, conn: c.Nodes[0].Dial()}
	replicatest.Await(t, "a coordinator", func() bool { return p.init(func(*kmsg.InitProducerIDRequest) {}) == 0 })
	wantCode(t, p.add(0)[0].ErrorCode, nil)
	wantCode(t, p.end(1, true), nil)
	var codes []int16
	for _, node := range c.Nodes {
		wantCode(t, p.add(0)[0].ErrorCode, nil)
		reconnected := *p
		reconnected.conn = node.Dial()
		codes = append(codes, reconnected.end(1, true))
		wantCode(t, p.end(1, true), nil)
	}
	if slices.Sort(codes); !slices.Equal(codes, []int16{0, kerr.ConcurrentTransactions.Code}) {
		t.Errorf("got the error codes %v, want a success at the coordinator and a refusal at the other broker", codes)
	}
}

// A producer has given up a TxnOffsetCommit and aborted. The request reaches a broker that does not coordinate the group,
// during the next transaction.
func TestLateOffsetsJoinNoTransaction(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 2})
	c.CreateTopic("orders", 2)
	p := &producer{t: t, conn: c.Nodes[0].Dial()}
	replicatest.Await(t, "a coordinator", func() bool { return p.init(func(*kmsg.InitProducerIDRequest) {}) == 0 })
	wantCode(t, p.addGroup(), nil)
	replicatest.Await(t, "a group coordinator", func() bool { return p.commitOffset(1) == 0 })
	wantCode(t, p.end(3, true), nil)
	refusals := 0
	for _, node := range c.Nodes {
		other := *p
		other.conn = node.Dial()
		wantCode(t, p.addGroup(), nil)
		wantCode(t, p.commitOffset(1), nil)
		code := other.commitOffset(9)
		if code == 0 { // this is the coordinator
			wantCode(t, p.end(3, false), nil)
			continue
		}
		refusals++
		wantCode(t, code, kerr.NotCoordinator)
		wantCode(t, other.commitOffset(9), nil) // a client that still waits can use a broker that stands in
		wantCode(t, p.end(3, false), nil)

		wantCode(t, p.addGroup(), nil)
		wantCode(t, p.commitOffset(2), nil)
		wantCode(t, other.commitOffset(9), kerr.NotCoordinator)
		wantCode(t, p.end(3, true), nil)
		p.wantOffset(2, nil)
	}
	if refusals == 0 {
		t.Error("both brokers have accepted offsets for a transaction that their connection does not know")
	}
}

func TestAbandonedOffsetsJoinNoTransaction(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{})
	c.CreateTopic("orders", 2)
	p := &producer{t: t, conn: c.Nodes[0].Dial()}
	wantCode(t, p.init(func(*kmsg.InitProducerIDRequest) {}), nil)
	wantCode(t, p.addGroup(), nil)
	wantCode(t, p.commitOffset(1), nil)
	ctx, abandon := context.WithCancel(c.Admin())
	abandon()
	_, err := broker.NewTransactionService(c.Nodes[0].Broker).CommitOffsets(ctx,
		broker.TransactionalProducer{ID: transactionalID, Transaction: p.Transaction, KeepsEpoch: true},
		broker.OffsetCommit{Group: "g", By: broker.GroupMember{Generation: -1}, Offsets: []broker.GroupOffset{
			{Partition: broker.GroupPartition{Topic: "orders"}, Offset: 9},
		}})
	if err == nil {
		t.Error("the abandoned request has succeeded")
	}
	wantCode(t, p.end(3, true), nil)
	p.wantOffset(1, nil)
}

func TestOffsetsOfTransactionsInOneEpoch(t *testing.T) {
	p := newProducer(t)
	for offset, commit := range []bool{true, false, true} {
		wantCode(t, p.commitOffset(9), kerr.InvalidTxnState)
		wantCode(t, p.addGroup(), nil)
		wantCode(t, p.commitOffset(int64(offset)), nil)
		p.wantOffset(-1, kerr.UnstableOffsetCommit)
		wantCode(t, p.end(0, commit), nil)
		p.wantOffset([]int64{0, 0, 2}[offset], nil)
	}
}

func TestPartitionsAreAddedTogether(t *testing.T) {
	p := newProducer(t)
	got := p.add(0, 2)
	wantCode(t, got[0].ErrorCode, kerr.OperationNotAttempted)
	wantCode(t, got[1].ErrorCode, kerr.UnknownTopicOrPartition)
	wantCode(t, p.end(3, true), kerr.InvalidTxnState)
}

func TestInitAndFencingByVersion(t *testing.T) {
	p := newProducer(t)
	old := *p
	resume := func(q *kmsg.InitProducerIDRequest) { q.ProducerID, q.ProducerEpoch = old.ProducerID, old.Epoch }
	for range 2 {
		if wantCode(t, p.init(resume), nil); p.Epoch != old.Epoch+1 {
			t.Errorf("%v resumes as %v", old.Transaction, p.Transaction)
		}
	}
	wantCode(t, p.init(func(*kmsg.InitProducerIDRequest) {}), nil)
	wantCode(t, p.init(resume), kerr.ProducerFenced)
	wantCode(t, p.init(func(q *kmsg.InitProducerIDRequest) { resume(q); q.Version = 3 }), kerr.InvalidProducerEpoch)
	wantCode(t, old.end(1, true), kerr.InvalidProducerEpoch)
	wantCode(t, old.end(2, true), kerr.ProducerFenced)
	wantCode(t, old.add(0)[0].ErrorCode, kerr.ProducerFenced)
	wantCode(t, old.commitOffset(0), kerr.InvalidProducerEpoch)
	old.ProducerID += 12345
	wantCode(t, old.end(1, true), kerr.InvalidProducerIDMapping)
	wantCode(t, old.end(5, false), kerr.InvalidProducerIDMapping)
	old.ProducerID = -5
	wantCode(t, old.end(5, true), kerr.InvalidProducerIDMapping)

	for _, id := range []string{"", "\xff"} {
		wantCode(t, p.init(func(q *kmsg.InitProducerIDRequest) { q.TransactionalID = &id }), kerr.InvalidRequest)
	}
	long := kmsg.NewPtrInitProducerIDRequest()
	long.Version, long.TransactionalID, long.TransactionTimeoutMillis = 4, &kafkatest.LongestString, 600_000
	wantCode(t, kafkatest.Ask[*kmsg.InitProducerIDResponse](p.conn, kafkatest.Overlong{Request: long}).ErrorCode, kerr.InvalidRequest)
	wantCode(t, p.init(func(q *kmsg.InitProducerIDRequest) { q.ProducerID = 1 }), kerr.InvalidRequest)
	wantCode(t, p.init(func(q *kmsg.InitProducerIDRequest) { q.TransactionTimeoutMillis = 900_001 }),
		kerr.InvalidTransactionTimeout)
}

func TestDescribeAndList(t *testing.T) {
	p := newProducer(t)
	p.add(1, 0)
	states := kafkatest.Ask[*kmsg.DescribeTransactionsResponse](p.conn,
		&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{transactionalID, "other"}}).TransactionStates
	if s := states[0]; s.State != "Ongoing" || s.ProducerID != p.ProducerID || s.TimeoutMillis != 600_000 ||
		s.StartTimestamp <= 0 || len(s.Topics) != 1 || len(s.Topics[0].Partitions) != 2 {
		t.Errorf("%+v", s)
	}
	wantCode(t, states[1].ErrorCode, kerr.TransactionalIDNotFound)
	for _, c := range []struct {
		q            kmsg.ListTransactionsRequest
		ids, unknown int
	}{
		{kmsg.ListTransactionsRequest{}, 1, 0},
		{kmsg.ListTransactionsRequest{StateFilters: []string{"Ongoing", "x"}, ProducerIDFilters: []int64{p.ProducerID}}, 1, 1},
		{kmsg.ListTransactionsRequest{StateFilters: []string{"Empty"}}, 0, 0},
		{kmsg.ListTransactionsRequest{ProducerIDFilters: []int64{p.ProducerID + 1}}, 0, 0},
		{kmsg.ListTransactionsRequest{Version: 1, DurationFilterMillis: 3_600_000}, 0, 0},
	} {
		got := kafkatest.Ask[*kmsg.ListTransactionsResponse](p.conn, &c.q)
		if len(got.TransactionStates) != c.ids || len(got.UnknownStateFilters) != c.unknown {
			t.Errorf("%+v: %+v", c.q, got)
		}
	}
}

func TestServiceAuthorizes(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Auth: broker.AuthOn})
	c.CreateTopic("orders", 1)
	s, orders := broker.NewTransactionService(c.Nodes[0].Broker), []api.TransactionPartition{{Topic: "orders"}}
	tx, err := s.Init(c.Admin(), "id", 10*time.Minute, nil)
	must(t, err)
	p := broker.TransactionalProducer{ID: "id", Transaction: tx}
	_, err = s.AddPartitions(c.Admin(), p, orders)
	must(t, err)

	ctx := broker.CalledBy(t.Context(), broker.Caller{Identity: &broker.Identity{Principal: "User:CN=app"}})
	denied := func(code errcode.Code, errs ...error) {
		t.Helper()
		for i, err := range errs {
			if !errcode.Is(err, code) {
				t.Errorf("call %d: %v, want %v", i, err, code)
			}
		}
	}
	offsets := broker.OffsetCommit{Group: "g"}
	denied(errcode.TransactionalIDAuthorizationFailed,
		second(s.Init(ctx, "id", time.Minute, nil)), second(s.AddPartitions(ctx, p, orders)), s.AddGroup(ctx, p, "g"),
		second(s.CommitOffsets(ctx, p, offsets)), second(s.End(ctx, p, true)), second(s.Describe(ctx, "id")))
	if all, err := s.Coordinated(ctx); len(all) > 0 || err != nil {
		t.Errorf("listed %v, %v", all, err)
	}

	_, err = c.Nodes[0].Security().AddACLs(c.Admin(), []api.ACL{
		{Principal: "User:CN=app", Operation: "write", ResourceType: "transactional_id", Name: "id"},
	})
	must(t, err)
	denied(errcode.GroupAuthorizationFailed, s.AddGroup(ctx, p, "g"), second(s.CommitOffsets(ctx, p, offsets)))
	refused, err := s.AddPartitions(ctx, p, orders)
	must(t, err)
	denied(errcode.TopicAuthorizationFailed, refused[0])
	if state, err := s.Describe(ctx, "id"); err != nil || len(state.Partitions) > 0 {
		t.Errorf("described as %+v, %v", state, err)
	}
}

// A broker that cannot ask who owns a transaction postpones the effect of a refused write until the commit.
func TestPostponedRefusalFailsOnlyItsTransaction(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 2, Auth: broker.AuthOn})
	c.CreateTopic("orders", 1)
	canceled, cancel := context.WithCancel(c.Admin())
	cancel()
	tx, err := broker.NewTransactionService(c.Nodes[0].Broker).Init(c.Admin(), "id", 10*time.Minute, nil)
	must(t, err)
	p := broker.TransactionalProducer{ID: "id", Transaction: tx, KeepsEpoch: true}
	for _, n := range c.Nodes { // one of them is not the coordinator
		s := broker.NewTransactionService(n.Broker)
		begin := func() { must(t, second(s.AddPartitions(c.Admin(), p, []api.TransactionPartition{{Topic: "orders"}}))) }
		begin()
		n.FailTransaction(canceled, tx)
		if _, err := s.End(c.Admin(), p, true); !errcode.Is(err, errcode.TransactionAbortable) {
			t.Fatalf("commit after a refused write: %v", err)
		}
		must(t, second(s.End(c.Admin(), p, false)))
		begin()
		must(t, second(s.End(c.Admin(), p, true)))
	}
}

func second[T any](_ T, err error) error { return err }
