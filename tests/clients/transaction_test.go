//go:build unix

package clients

import (
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func TestTransactionsAreAtomic(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		transactions := [][]input{append(inputs("1"), input{Topic: "none"}), inputs("2"), inputs("3")}
		ended := 0
		res := e.run(job{Op: "transact", Transactions: transactions}, func(received) action {
			if ended++; ended == 2 {
				e.must(client.NewTransactionalProducer(e.ctx, e.admin, client.TransactionOptions{ID: "p"}))
			}
			return next
		})
		e.equal("outcomes", res.Outcomes, []string{"aborted UNKNOWN_TOPIC_OR_PARTITION", "committed"})
		e.equal("error", res.Error, "PRODUCER_FENCED")
		e.equal("stored", values(e.stored("t")), []string{"2"})
	})
}

// The broker cannot always abort by itself: it may not reach the coordinator.
func TestFailedPartitionAbortsTheTransaction(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 2)
		e.proxy.inject(on("/records", edit(func(r *response) {
			r.status, r.body = 207, []byte(`{"topic":"t","partitions":[{"partition":0,"base_offset":0,"count":1},
				{"partition":1,"error":{"code":6,"name":"NOT_LEADER_OR_FOLLOWER","retriable":true}}]}`)
		})))
		res := e.ok(job{Op: "transact", Transactions: [][]input{inputs("1", "2")}}, nil)
		e.equal("outcomes", res.Outcomes, []string{"aborted NOT_LEADER_OR_FOLLOWER"})
		e.equal("stored", len(e.stored("t")), 0)
	})
}

func TestTransactionLargerThanTheSizeLimits(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1, "max.message.bytes=2048")
		all := numbers(1000)
		for i, f := range []fault{forward, limitBody(1000)} {
			e.proxy.inject(f)
			res := e.ok(job{Op: "transact", Transactions: [][]input{inputs(all[500*i:][:500]...)}}, nil)
			e.equal("outcomes", res.Outcomes, []string{"committed"})
		}
		e.equal("stored", values(e.stored("t")), all)
	})
}

// A reset of the group makes the broker refuse the first commit after its records were written.
func TestExactlyOnceDespiteARefusedCommit(t *testing.T) {
	conform(t, func(e *env) {
		e.topic("t", 1)
		e.topic("out", 1)
		e.fill("1", "2")
		seen := ""
		for range 2 {
			res := e.run(job{Op: "process"}, func(r received) action {
				switch seen += string(r.Value); seen {
				case "1":
					e.must(e.admin.ResetGroup(e.ctx, "g", client.GroupReset{Topic: "t", To: "earliest"}))
				case "1212", "112":
					e.fill("3")
				}
				return actionIf(string(r.Value) == "3", crash)
			})
			e.equal("error", res.Error, "CRASH")
		}
		if seen != "11233" { // the first transaction ends early if the reset takes over a second
			e.equal("seen", seen, "121233")
		}
		e.equal("results", values(e.stored("out")), []string{"1", "2"})
	})
}
