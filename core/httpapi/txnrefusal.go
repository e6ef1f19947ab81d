package httpapi

import (
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/record"
)

// refusedByBrokerKey marks a request whose error came from the broker, which has dealt with its transaction.
const refusedByBrokerKey = "wasmill.refused-by-broker"

// transactionFailer is implemented by a broker that supports transactions.
type transactionFailer interface {
	FailTransaction(ctx context.Context, t record.Transaction)
}

// failTransaction prevents the commit of the transaction that a refused request names in its query, if any. It must be
// called before the error response is sent. A request from a forbidden origin or host has no effect.
func (s *Server) failTransaction(ctx *fasthttp.RequestCtx) {
	failer, ok := s.broker.(transactionFailer)
	if !ok || ctx.IsGet() || ctx.IsHead() || ctx.IsOptions() || ctx.UserValue(refusedByBrokerKey) != nil {
		return
	}
	name := ctx.QueryArgs().Peek(parameterTransaction)
	if name == nil || s.checkSender(ctx) != nil {
		return
	}
	if t, err := record.ParseTransaction(string(name)); err == nil {
		failer.FailTransaction(s.base, t)
	}
}
