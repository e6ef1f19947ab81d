package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func transactionalProducer(t *testing.T, id string) (*client.Client, *client.TransactionalProducer) {
	t.Helper()
	c, err := client.New(client.Options{Server: server})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	p, err := client.NewTransactionalProducer(t.Context(), c, client.TransactionOptions{ID: id})
	if err != nil {
		t.Fatal(err)
	}
	return c, p
}

// TestTransactionIsFoundAndAborted: commands that read to the end come to one, with a transaction open and after it.
func TestTransactionIsFoundAndAborted(t *testing.T) {
	name, ctx := topic(t), t.Context()
	_, p := transactionalProducer(t, name)
	shows := func(want string, command ...string) {
		t.Helper()
		if got := must(t, "", command...); !strings.Contains(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("%v prints %q, want %q", command, got, want)
		}
	}
	if err := p.Transact(ctx, func(tx *client.Transaction) error { return tx.Send(ctx, name, record.Record{Value: []byte("shown")}) }); err != nil {
		t.Fatal(err)
	}
	err := p.Transact(ctx, func(tx *client.Transaction) error {
		err := errors.Join(tx.SendTo(ctx, name, 0, record.Record{Value: []byte("hidden")}), tx.Flush(ctx))
		shows("shown", "consume", name)
		shows("ongoing", "transaction", "list", "--open")
		shows(name+"/0", "transaction", "get", name)
		shows("Aborted", "transaction", "abort", name)
		return err
	})
	if !errors.Is(err, client.ErrAborted) || !client.IsCode(err, errcode.TransactionAbortable) {
		t.Errorf("the producer is told %v", err)
	}
	shows("no open transaction", "transaction", "abort", name)
	shows("shown", "consume", name)
	shows("shown", "consume", name, "--tail", "1")
}

// TestPanicInProcessLosesNothing: a deferred Close does not commit the offsets of a transaction that was never committed.
func TestPanicInProcessLosesNothing(t *testing.T) {
	name, ctx := topic(t, "--partitions", "1"), t.Context()
	c, p := transactionalProducer(t, name)
	must(t, "first\nsecond\n", "produce", name)
	o := client.GroupOptions{Group: name, Topics: []string{name}}
	g, err := client.JoinGroup(ctx, c, o)
	if err != nil {
		t.Fatal(err)
	}
	func() {
		defer func() { _, err = recover(), g.Close(ctx) }()
		t.Error(p.Process(ctx, g, func(_ *client.Transaction, r *client.ConsumedRecord) error {
			if r.Offset > 0 {
				panic("in the handler")
			}
			return nil
		}))
	}()
	if err == nil {
		g, err = client.JoinGroup(ctx, c, o)
	}
	if err != nil {
		t.Fatal(err)
	}
	if n, err := g.Poll(ctx, func(*client.ConsumedRecord) error { return nil }); n != 2 || err != nil {
		t.Errorf("the next member gets %d records of 2; %v", n, err)
	}
}
