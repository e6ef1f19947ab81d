package access_test

import (
	"context"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

func TestProducerIDsAndKeysBelongToOnePrincipal(t *testing.T) {
	s := start(t, broker.AuthOn)
	alice, bob := s.as("alice", "write topic raw"), s.as("bob", "write topic raw")
	own, other := ok(s.AllocateProducerID(bob))(t), ok(s.AllocateProducerID(alice))(t)
	batch := func(id int64) []byte {
		return recordtest.Build(t, recordtest.Sequence(id, 0, 0), recordtest.Values("v")...)
	}
	transactional := ok(s.InitTransactions(s.admin, "x", api.TransactionInit{}))(t).ProducerID
	for _, body := range [][]byte{batch(other), slices.Concat(batch(own), batch(other)), batch(transactional)} {
		s.want(errcode.AuthorizationFailed, second(s.ProduceBatches(bob, "raw", 0, body)))
	}
	ok(s.ProduceBatches(alice, "raw", 0, batch(other)))(t)
	for _, ctx := range []context.Context{bob, alice, alice} {
		ok(s.ProduceOnce(ctx, "raw", "order-1", records("v")))(t)
	}
	if n := s.count("raw"); n != 3 {
		t.Errorf("%d records; want alice's batch, and one record of each principal for the key", n)
	}
}

func TestProducerIDFromBeforeAuthenticationKeepsWorking(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, broker.AuthOptions{})
	brokertest.MakeTopic(t, s.Broker, "raw", 1)
	id := ok(s.AllocateProducerID(t.Context()))(t)
	brokertest.CloseBroker(t, s.Broker)
	s = open(t, dir, broker.AuthOptions{Mode: broker.AuthOn, AdminToken: adminToken})
	s.admin = s.with(broker.Credentials{Token: adminToken})
	body := recordtest.Build(t, recordtest.Sequence(id, 0, 0), recordtest.Values("v")...)
	if ok(s.ProduceBatches(s.as("app", "write topic raw"), "raw", 0, body))(t); s.count("raw") != 1 {
		t.Error("the record was not written")
	}
}

func TestTransactionsBelongToTheirID(t *testing.T) {
	s := start(t, broker.AuthOn)
	alice := s.as("alice", "write topic raw", "write transactional_id alice")
	bob := s.as("bob", "write topic raw", "write transactional_id bob")
	ok(s.InitTransactions(bob, "bob", api.TransactionInit{}))(t)
	txn := ok(s.InitTransactions(alice, "alice", api.TransactionInit{}))(t)
	ok(s.ProduceRecordsIn(alice, txn, "raw", records("a")))(t)

	const code = errcode.TransactionalIDAuthorizationFailed
	enlisted := txn.Enlist(brokertest.Batch(t, "b"))
	s.want(code, second(s.ProduceRecordsIn(bob, txn, "raw", records("b"))))
	s.want(code, second(s.ProduceBatches(bob, "raw", 0, enlisted)))
	s.want(code, second(s.ProduceBatches(bob, "raw", 0, enlisted[:len(enlisted)-1])))
	s.want(errcode.TopicAuthorizationFailed, second(s.ProduceRecordsIn(bob, txn, "out", records("b"))))
	s.FailTransaction(bob, txn)
	if second(s.AbortTransaction(bob, "bob", txn)) == nil || second(s.CommitTransaction(bob, "bob", txn, "", nil)) == nil {
		t.Error("another transactional id ended the transaction")
	}
	txn = ok(s.CommitTransaction(alice, "alice", txn, "", nil))(t)
	resp := ok(s.Fetch(s.admin, brokertest.FetchOf("raw", 0, 0)))(t)
	defer resp.Release()
	brokertest.WantValues(t, recordtest.ValuesOf(t, resp.Partitions[0].Batches), "a")

	ok(s.ProduceRecordsIn(alice, txn, "raw", records("half")))(t)
	s.want(errcode.TopicAuthorizationFailed, second(s.ProduceRecordsIn(alice, txn, "out", records("half"))))
	s.want(errcode.TransactionAbortable, second(s.CommitTransaction(alice, "alice", txn, "", nil)))
}
