package admin

import (
	"net/http"

	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttpadaptor"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Readiness is the part of a broker that reports whether it accepts requests.
type Readiness interface {
	Ready() error
}

// Operations handles the endpoints for monitoring, and the API document.
type Operations struct {
	Broker   Readiness
	Security *broker.Security    // nil without authentication
	Exporter http.Handler        // of metrics; may be nil
	History  func() api.Activity // may be nil
	Document []byte              // OpenAPI
}

// Health answers that the process runs; it does not look at the broker.
func (h Operations) Health(c *wire.Call) error {
	return c.Response.JSON(fasthttp.StatusOK, api.Status{Status: "ok"})
}

// Ready answers whether requests should be sent here.
func (h Operations) Ready(c *wire.Call) error {
	if c.Draining() {
		return errcode.New(errcode.ShuttingDown, "the broker is shutting down")
	}
	if err := h.Broker.Ready(); err != nil {
		e := errcode.From(err)
		if e.HTTPStatus() < fasthttp.StatusInternalServerError || e.Code == errcode.Unknown {
			e = errcode.New(errcode.ShuttingDown, "the broker is not ready: %w", err)
		}
		return e
	}
	return c.Response.JSON(fasthttp.StatusOK, api.Status{Status: "ready"})
}

// Metrics lets the handler from the options answer.
func (h Operations) Metrics(c *wire.Call) error {
	if err := h.authorize(c); err != nil {
		return err
	}
	if h.Exporter == nil {
		return errcode.New(errcode.NotFound, "this broker serves no metrics")
	}
	fasthttpadaptor.NewFastHTTPHandler(h.Exporter)(c.HTTP)
	return nil
}

// Activity handles GET /v1/activity. It sums metrics, and needs the same permission.
func (h Operations) Activity(c *wire.Call) error {
	if err := h.authorize(c); err != nil {
		return err
	}
	if h.History == nil {
		return errcode.New(errcode.NotFound, "this broker serves no metrics")
	}
	return c.Response.JSON(fasthttp.StatusOK, h.History())
}

func (h Operations) authorize(c *wire.Call) error {
	if h.Security == nil {
		return nil
	}
	return h.Security.AuthorizeMetrics(c.Ctx)
}

func (h Operations) OpenAPI(c *wire.Call) error {
	c.Response.Raw(fasthttp.StatusOK, wire.MediaJSON, h.Document)
	return nil
}
