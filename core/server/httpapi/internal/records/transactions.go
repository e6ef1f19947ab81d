package records

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Transactions handles the requests for transactions.
type Transactions struct{ Broker *broker.Broker }

func (h Transactions) Init(c *wire.Call) error {
	var in api.TransactionInit
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	next, err := h.Broker.InitTransactions(c.Ctx, c.Param(0), in)
	return answerNext(c, next, err)
}

func (h Transactions) Commit(c *wire.Call) error {
	var in api.TransactionCommit
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	t, err := parseTransaction(in.Transaction)
	if err != nil {
		return err
	}
	next, err := h.Broker.CommitTransaction(c.Ctx, c.Param(0), t, in.Group, in.Position)
	return answerNext(c, next, err)
}

func (h Transactions) Abort(c *wire.Call) error {
	var in api.TransactionRef
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	t, err := parseTransaction(in.Transaction)
	if err != nil {
		return err
	}
	next, err := h.Broker.AbortTransaction(c.Ctx, c.Param(0), t)
	return answerNext(c, next, err)
}

func answerNext(c *wire.Call, next record.Transaction, err error) error {
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.TransactionRef{Transaction: next.String()})
}

func (h Transactions) List(c *wire.Call) error {
	all, err := h.Broker.Transactions(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.TransactionList{Transactions: wire.OrEmpty(all)})
}

func (h Transactions) Get(c *wire.Call) error {
	s, err := h.Broker.Transaction(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, s)
}

func parseTransaction(text string) (record.Transaction, error) {
	t, err := record.ParseTransaction(text)
	if err != nil {
		return t, errcode.New(errcode.InvalidRequest, "%w; send the value that the last init, commit or abort returned", err)
	}
	return t, nil
}
