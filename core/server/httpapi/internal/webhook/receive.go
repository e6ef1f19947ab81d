// Package webhook serves the URLs of webhook sources.
package webhook

import (
	"bytes"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/connect/webhook"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Receiver handles webhooks. Its route must be wire.Route.Signed, which bounds the memory of all their bodies.
type Receiver struct {
	Broker *broker.Broker
	Now    func() time.Time
}

// bodyCopies is how many copies of a body exist at most while it is verified, or converted to a batch.
const bodyCopies = 2

// Receive accepts any query parameters, because some senders add their own.
func (h Receiver) Receive(c *wire.Call) error {
	var body *wire.Payload
	defer func() {
		if body != nil {
			body.Close()
		}
	}()
	read := func(limit int) ([]byte, error) {
		// Decompression would let a small request without a valid signature occupy much memory.
		if coding := c.HTTP.Request.Header.ContentEncoding(); len(coding) > 0 && !bytes.EqualFold(coding, []byte("identity")) {
			return nil, errcode.New(errcode.UnsupportedMediaType, "a webhook cannot have a Content-Encoding; send the body uncompressed")
		}
		payload, err := c.Body.Read(c.Ctx, min(limit, c.MaxSignedBodyBytes()))
		if err != nil {
			return nil, err
		}
		body = &payload
		return body.Bytes(), c.Body.Memory.Add(bodyCopies * len(body.Bytes()))
	}
	outcome, err := h.Broker.ReceiveWebhook(c.Ctx, c.Param(0), webhook.Request{
		Headers: &c.HTTP.Request.Header, Token: c.HTTP.QueryArgs().Peek("token"), Time: h.Now(), ReadBody: read,
		Path: c.HTTP.URI().PathOriginal(), Query: c.HTTP.URI().QueryString(),
	})
	if err != nil {
		return err
	}
	if reply := outcome.Reply; reply != nil {
		c.Response.Raw(fasthttp.StatusOK, reply.ContentType, []byte(reply.Body))
		return nil
	}
	return c.Response.JSON(fasthttp.StatusOK, api.WebhookReceipt{Result: outcome.Result})
}
