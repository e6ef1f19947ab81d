package httpapi

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
)

// Transactions are writes to several partitions, and offsets of a group, that take effect together or not at all. Init, commit and
// abort return the producer's next transaction. They are served if the Broker implements this.
type Transactions interface {
	InitTransactions(ctx context.Context, id string, init api.TransactionInit) (record.Transaction, error)
	// ProduceBatchesIn and ProduceRecordsIn are as their namesakes of Records.
	ProduceBatchesIn(ctx context.Context, t record.Transaction, topic string, partition int32, body []byte) (*broker.ProduceResult, error)
	ProduceRecordsIn(ctx context.Context, t record.Transaction, topic string, recs []broker.InputRecord) (*broker.ProduceResult, error)
	CommitTransaction(ctx context.Context, id string, t record.Transaction, group string, at *api.GroupPosition) (record.Transaction, error)
	AbortTransaction(ctx context.Context, id string, t record.Transaction) (record.Transaction, error)
	Transactions(ctx context.Context) ([]api.TransactionState, error)
	Transaction(ctx context.Context, id string) (*api.TransactionState, error)
}

var _ Transactions = (*broker.Broker)(nil)

func transactionRoutes() []*route {
	const id = "/v1/transactions/{id}"
	return []*route{
		{method: "POST", pattern: id + "/init", handle: withOptional((*call).initTransactions)},
		{method: "POST", pattern: id + "/commit", handle: withOptional((*call).commitTransaction)},
		{method: "POST", pattern: id + "/abort", handle: withOptional((*call).abortTransaction)},
		{method: "GET", pattern: "/v1/transactions", handle: withOptional((*call).listTransactions)},
		{method: "GET", pattern: id, handle: withOptional((*call).getTransaction)},
	}
}

func (c *call) initTransactions(x Transactions) error {
	var in api.TransactionInit
	if err := c.decode(&in); err != nil {
		return err
	}
	return c.answerNext(x.InitTransactions(c.ctx, c.param(0), in))
}

func (c *call) commitTransaction(x Transactions) error {
	var in api.TransactionCommit
	if err := c.decode(&in); err != nil {
		return err
	}
	t, err := parseTransaction(in.Transaction)
	if err != nil {
		return err
	}
	return c.answerNext(x.CommitTransaction(c.ctx, c.param(0), t, in.Group, in.Position))
}

func (c *call) abortTransaction(x Transactions) error {
	var in api.TransactionRef
	if err := c.decode(&in); err != nil {
		return err
	}
	t, err := parseTransaction(in.Transaction)
	if err != nil {
		return err
	}
	return c.answerNext(x.AbortTransaction(c.ctx, c.param(0), t))
}

func (c *call) answerNext(next record.Transaction, err error) error {
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.TransactionRef{Transaction: next.String()})
}

func (c *call) listTransactions(x Transactions) error {
	all, err := x.Transactions(c.ctx)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.TransactionList{Transactions: orEmpty(all)})
}

func (c *call) getTransaction(x Transactions) error {
	s, err := x.Transaction(c.ctx, c.param(0))
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, s)
}

func parseTransaction(text string) (record.Transaction, error) {
	t, err := record.ParseTransaction(text)
	if err != nil {
		return t, errcode.New(errcode.InvalidRequest, "%w; send the value that the last init, commit or abort returned", err)
	}
	return t, nil
}

// produceIn writes in the transaction that the query names. That some partitions failed is an error of the request: a client
// that looks at the status alone must not go on to commit the rest.
func (c *call) produceIn(produce func(Transactions, record.Transaction) (*broker.ProduceResult, error)) (*broker.ProduceResult, error) {
	if c.http.Request.Header.Peek(headerIdempotencyKey) != nil {
		return nil, errcode.New(errcode.InvalidRequest,
			"%s cannot be used in a transaction; when a request fails, abort the transaction and retry all of it", headerIdempotencyKey)
	}
	t, err := parseTransaction(string(c.http.QueryArgs().Peek(parameterTransaction)))
	if err != nil {
		return nil, err
	}
	x, err := optional[Transactions](c)
	if err != nil {
		return nil, err
	}
	res, err := produce(x, t)
	if err != nil {
		c.http.SetUserValue(refusedByBrokerKey, true)
		return nil, err
	}
	for i := range res.Partitions {
		if failure := res.Partitions[i].Error; failure != nil {
			c.http.SetUserValue(refusedByBrokerKey, true)
			return nil, allFailed(res, failure)
		}
	}
	return res, nil
}
