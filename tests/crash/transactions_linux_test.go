package crash

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// TestTransactionFaults: producers commit, abort, are fenced in the middle of transactions and die, and so do the members of a
// group that copies what they write, while brokers, their network and a disk fail. Each transaction is there whole or not at all,
// as its producer was told; each record is copied once; and no transaction stays open.
func TestTransactionFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	seed := setting(t, seedVariable, rand.Uint64())
	t.Logf("seed: %s=%d", seedVariable, seed)
	f := newFleet(t, seed, 3, "")
	x := newTransfers(t, f.client(), f.urls[:3]...)
	var kills []func()
	for i := range 3 {
		kills = append(kills, x.start(fmt.Sprint("writer-", i), x.write))
	}
	members := []func(){x.start("copier-0", x.copy), x.start("copier-1", x.copy)}
	for end := time.Now().Add(time.Duration(setting(t, secondsVariable, 10)) * time.Second); time.Now().Before(end); f.wait(time.Second) {
		before := x.tally()[toldCommitted] // each fault is to meet transactions
		f.until("transfers are committed", func() bool { return x.tally()[toldCommitted] > before+10 })
		if f.fail(); f.rng.IntN(2) == 0 {
			f.done["members died"]++
			i := f.rng.IntN(len(members))
			members[i]()
			members[i] = x.start(fmt.Sprint("copier-", i+len(members)*f.rng.IntN(2)), x.copy) // it takes the place over, or another one
		}
	}
	for _, kill := range kills {
		kill()
	}
	f.heal()
	f.until("the writers' transactions are over", func() bool { return settled(t, x.admin, "writer") })
	f.until("everything is copied", x.caughtUp)
	for _, kill := range members {
		kill()
	}
	f.until("all transactions are over", func() bool { return settled(t, x.admin, "") })
	t.Logf("%v, transfers: %v", f.done, x.tally())
	faults := transferFaults(x.told, x.read(booked), x.read(copied))
	for _, fault := range faults[:min(len(faults), 20)] {
		t.Error(fault)
	}
}

// start runs a producer under a transactional id, and another one whenever that is fenced. kill ends it without a word.
func (x *transfers) start(id string, work func(context.Context, *client.Client, *client.TransactionalProducer, string) error) (kill func()) {
	c := x.client()
	ctx, cancel := context.WithCancel(x.t.Context())
	var ended sync.WaitGroup
	ended.Go(func() {
		for ctx.Err() == nil {
			p, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: id, Timeout: 3 * time.Second})
			if err == nil {
				err = work(ctx, c, p, id)
			}
			x.expected(id, err)
		}
	})
	kill = sync.OnceFunc(func() {
		c.Close() // first, so that it cannot abort
		cancel()
		ended.Wait()
	})
	x.t.Cleanup(kill)
	return kill
}

// expected fails the test for a refusal that no fault explains.
func (x *transfers) expected(id string, err error) {
	explained := []errcode.Code{
		errcode.ProducerFenced, errcode.InvalidProducerEpoch, errcode.TransactionAbortable, errcode.IllegalGeneration, errcode.StorageFailed,
	}
	var refusal *client.Error
	if errors.As(err, &refusal) && !refusal.Retriable && !slices.Contains(explained, refusal.Code) {
		x.t.Errorf("%s: %v", id, err)
	}
}

// write makes transfers. It calls some off, and in the middle of some it becomes a zombie.
func (x *transfers) write(ctx context.Context, c *client.Client, p *client.TransactionalProducer, id string) (err error) {
	for ctx.Err() == nil && !client.IsCode(err, errcode.ProducerFenced) {
		zombie := false
		err = x.book(ctx, p, fmt.Sprintf("%s/%x", id, rand.Uint64()), func() error {
			switch rand.IntN(10) {
			case 0:
				_, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: id})
				zombie = err == nil
			case 1, 2:
				return errCalledOff
			}
			return nil
		})
		if x.expected(id, err); zombie && err == nil {
			x.t.Errorf("%s has committed after it was fenced", id)
		}
	}
	return err
}

func (x *transfers) copy(ctx context.Context, c *client.Client, p *client.TransactionalProducer, id string) error {
	g, err := client.JoinGroup(ctx, c, client.GroupOptions{
		Group: copiers, Member: id, Topics: []string{booked}, SessionTimeout: 6 * time.Second, Wait: 500 * time.Millisecond, MaxBytes: 4000,
	})
	if err != nil {
		return err
	}
	return p.Process(ctx, g, func(tx *client.Transaction, r *client.ConsumedRecord) error {
		return tx.Send(ctx, copied, record.Record{Key: r.Value, Value: r.Value})
	})
}

// settled reports whether no transaction is open whose id has a prefix.
func settled(t *testing.T, admin *client.Client, prefix string) bool {
	all, err := admin.Transactions(t.Context())
	return err == nil && !slices.ContainsFunc(all, func(s client.TransactionState) bool { return strings.HasPrefix(s.ID, prefix) && !s.OpenSince.IsZero() })
}

// caughtUp reports whether the group has committed the end of every partition.
func (x *transfers) caughtUp() bool {
	g, err := x.admin.Group(x.t.Context(), copiers)
	return err == nil && len(g.Partitions) == legs && !slices.ContainsFunc(g.Partitions, func(p client.GroupPartition) bool { return p.Offset != p.HighWatermark || p.Offset == 0 })
}

func (x *transfers) tally() map[string]int {
	x.mu.Lock()
	defer x.mu.Unlock()
	counts := map[string]int{}
	for _, outcome := range x.told {
		counts[outcome]++
	}
	return counts
}
