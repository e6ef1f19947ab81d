package records

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record/recordjson"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Rows handles the requests for rows.
type Rows struct{ Broker *broker.Broker }

// Get returns one row as a fetched record. The key is in the query, because clients and proxies rewrite a path that has
// slashes, dots or an empty segment.
func (h Rows) Get(c *wire.Call) (err error) {
	args := c.HTTP.QueryArgs()
	if err := wire.CheckParameters(args, []string{"key", "text"}); err != nil {
		return err
	}
	if !args.Has("key") {
		return errcode.New(errcode.InvalidRequest, "the parameter key is missing; add the row's key, percent-encoded")
	}
	text := false
	if args.Has("text") {
		if text, err = wire.ParseFlag([]byte("text"), args.Peek("text")); err != nil {
			return err
		}
	}
	row, err := h.Broker.Row(c.Ctx, c.Param(0), args.Peek("key"))
	if err != nil {
		return err
	}
	out := c.Response.Buffer(0)
	out.B = recordjson.AppendRecord(out.B, row.Partition, row.Offset, &row.Record, text)
	if err := c.Response.Hold(len(out.B)); err != nil {
		return err
	}
	c.Response.Buffered(fasthttp.StatusOK, wire.MediaJSON)
	return nil
}
