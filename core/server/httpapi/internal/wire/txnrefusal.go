package wire

import (
	"bytes"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

// ParameterTransaction is the query parameter that names the transaction of a produce request.
const ParameterTransaction = "transaction"

// refusedByBrokerKey marks a request whose error came from the broker, which has dealt with its transaction.
const refusedByBrokerKey = "wasmill.refused-by-broker"

// MarkRefusedByBroker records that the broker has refused the request and dealt with its transaction.
func (c *Call) MarkRefusedByBroker() { c.HTTP.SetUserValue(refusedByBrokerKey, true) }

// failTransaction prevents the commit of the transaction that a refused request names in its query, if any. It must be
// called before the error response is sent. A request from a forbidden origin or host, or with invalid
// credentials, has no effect.
func (s *Server) failTransaction(c *conn, ctx *fasthttp.RequestCtx) {
	failer := s.opts.Transactions
	if failer == nil || ctx.IsGet() || ctx.IsHead() || ctx.IsOptions() || ctx.UserValue(refusedByBrokerKey) != nil {
		return
	}
	name := ctx.QueryArgs().Peek(ParameterTransaction)
	if name == nil || !s.mayAbort(ctx) {
		return
	}
	if t, err := record.ParseTransaction(string(name)); err == nil {
		if caller, ok := s.refusalContext(c, ctx); ok {
			failer.FailTransaction(caller, t)
		}
	}
}

// mayAbort reports whether the refusal of a request may abort a transaction. A proxy may expose the webhook URLs to
// anyone.
func (s *Server) mayAbort(ctx *fasthttp.RequestCtx) bool {
	return s.checkSender(ctx) == nil && !bytes.HasPrefix(ctx.Path(), []byte(api.WebhookPath))
}

// maxRequestHead is the number of bytes that requestHead keeps.
const maxRequestHead = 1024

// requestHead keeps the start of a connection's current request if that names a transaction, because fasthttp discards
// the request line when the headers are too large or malformed. It belongs to the goroutine that reads.
type requestHead struct {
	seen bool
	text string
}

// observe is called with the result of each read.
func (h *requestHead) observe(p []byte) {
	if h.seen || len(p) == 0 {
		return
	}
	h.seen, p = true, p[:min(len(p), maxRequestHead)]
	if line, _, _ := bytes.Cut(p, []byte("\n")); bytes.Contains(line, []byte(ParameterTransaction+"=")) {
		h.text = string(p)
	}
}

// failUnparsedTransaction is failTransaction for a request that fasthttp could not parse.
func (s *Server) failUnparsedTransaction(c *conn, ctx *fasthttp.RequestCtx) {
	head, _, _ := strings.Cut(c.head.text, "\r\n\r\n")
	lines := strings.Split(head, "\r\n")
	start := strings.Fields(lines[0])
	if len(start) != 3 { // method, target, version
		return
	}
	var parsed fasthttp.RequestCtx
	parsed.SetRemoteAddr(ctx.RemoteAddr())
	parsed.Request.Header.SetMethod(start[0])
	parsed.Request.SetRequestURI(start[1])
	for _, line := range lines[1:] {
		if name, value, ok := strings.Cut(line, ":"); ok {
			parsed.Request.Header.Set(name, strings.TrimSpace(value))
		}
	}
	s.failTransaction(c, &parsed)
}
