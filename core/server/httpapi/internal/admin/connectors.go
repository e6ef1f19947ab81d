package admin

import (
	"cmp"
	"encoding/json"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Connectors handles the requests for links, sinks or sources.
type Connectors struct {
	Broker broker.Connectors
	Kind   api.ConnectorKind // "" lists all kinds
}

var putConnectorParameters = []string{"paused", "validate"}

func (h Connectors) Put(c *wire.Call) error {
	var spec json.RawMessage
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	args, flags := c.HTTP.QueryArgs(), map[string]bool{}
	expected, err := c.Expected()
	if err := cmp.Or(err, wire.CheckParameters(args, putConnectorParameters)); err != nil {
		return err
	}
	for name, value := range args.All() {
		if flags[string(name)], err = wire.ParseFlag(name, value); err != nil {
			return err
		}
	}
	if flags["validate"] {
		valid, err := h.Broker.Validate(c.Ctx, h.Kind, c.Param(0), spec)
		if err != nil {
			return err
		}
		return c.Response.JSON(fasthttp.StatusOK, valid)
	}
	stored, created, err := h.Broker.Put(c.Ctx, h.Kind, c.Param(0), spec, broker.PutOptions{Expected: expected, Paused: flags["paused"]})
	if err != nil {
		return err
	}
	return c.Response.Versioned(wire.PutStatus(created), stored.Version, stored)
}

func (h Connectors) List(c *wire.Call) error {
	list, err := h.Broker.List(c.Ctx, h.Kind)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, map[string]any{cmp.Or(string(h.Kind), "connector") + "s": list})
}

func (h Connectors) Get(c *wire.Call) error {
	found, err := h.Broker.Describe(c.Ctx, h.Kind, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, found.Version, found)
}

func (h Connectors) Alter(c *wire.Call) error {
	var change api.ConnectorChange
	if err := c.Body.Decode(c.Ctx, &change); err != nil {
		return err
	}
	expected, err := c.Expected()
	if err != nil {
		return err
	}
	changed, err := h.Broker.Alter(c.Ctx, h.Kind, c.Param(0), change, expected)
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, changed.Version, changed)
}

func (h Connectors) Delete(c *wire.Call) error {
	expected, err := c.Expected()
	if err != nil {
		return err
	}
	if err := h.Broker.Delete(c.Ctx, h.Kind, c.Param(0), expected); err != nil {
		return err
	}
	return c.Response.NoContent()
}
