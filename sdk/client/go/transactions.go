package client

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
)

func transactionPath(id string) string { return "/v1/transactions/" + seg(id) }

// Transactions lists the transactional ids by name, without partitions and groups.
func (c *Client) Transactions(ctx context.Context) ([]TransactionState, error) {
	var out api.TransactionList
	err := c.doJSON(ctx, get("list transactions", "/v1/transactions"), nil, &out)
	return out.Transactions, err
}

// Transaction describes a transactional id; CodeTransactionalIDNotFound when there is none.
func (c *Client) Transaction(ctx context.Context, id string) (*TransactionState, error) {
	out := new(TransactionState)
	if err := c.doJSON(ctx, get("describe transactional id "+id, transactionPath(id)), nil, out); err != nil {
		return nil, err
	}
	return out, nil
}

// AbortTransaction aborts a transaction that TransactionState names, as its timeout would.
func (c *Client) AbortTransaction(ctx context.Context, id, transaction string) error {
	_, err := c.nextTransaction(ctx, id, "abort", api.TransactionRef{Transaction: transaction})
	return err
}

// nextTransaction makes one of the calls that answer with the producer's next transaction: init, commit or abort.
func (c *Client) nextTransaction(ctx context.Context, id, verb string, body any) (string, error) {
	r := post(verb+" transaction of "+id, transactionPath(id)+"/"+verb)
	r.repeatable, r.required = true, "transaction"
	var next api.TransactionRef
	err := c.doJSON(ctx, r, body, &next)
	return next.Transaction, err
}
