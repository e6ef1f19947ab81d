package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// TestTransactionIsFoundAndAborted: commands that read to the end come to one, with a transaction open and after it.
func TestTransactionIsFoundAndAborted(t *testing.T) {
	name, ctx := topic(t), t.Context()
	c, err := client.New(client.Options{Server: server})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p, err := client.NewTransactionalProducer(ctx, c, client.TransactionOptions{ID: name})
	if err != nil {
		t.Fatal(err)
	}
	shows := func(want string, command ...string) {
		t.Helper()
		if got := must(t, "", command...); !strings.Contains(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("%v prints %q, want %q", command, got, want)
		}
	}
	if err := p.Transact(ctx, func(tx *client.Transaction) error { return tx.Send(ctx, name, record.Record{Value: []byte("shown")}) }); err != nil {
		t.Fatal(err)
	}
	err = p.Transact(ctx, func(tx *client.Transaction) error {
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
