package admin

import (
	"cmp"
	"context"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// Transforms handles the requests for pipelines, views and derivations.
type Transforms struct{ Broker *broker.Broker }

// flag reads a boolean query parameter.
func flag(c *wire.Call, name string) (bool, error) {
	args := c.HTTP.QueryArgs()
	if !args.Has(name) {
		return false, nil
	}
	return wire.ParseFlag([]byte(name), args.Peek(name))
}

// conditions reads the expected version and the flags of a request that changes stages. known are its query parameters.
func conditions(c *wire.Call, known ...string) (ctx context.Context, expected *uint64, err error) {
	if err := wire.CheckParameters(c.HTTP.QueryArgs(), known); err != nil {
		return nil, nil, err
	}
	strict, strictErr := flag(c, "strict")
	mixed, mixedErr := flag(c, "allow_mixed")
	ctx = c.Ctx
	if strict {
		ctx = broker.Strict(ctx)
	}
	if mixed {
		ctx = broker.AllowMixed(ctx)
	}
	loss, lossErr := flag(c, "allow_data_loss")
	if loss {
		ctx = broker.AllowDataLoss(ctx)
	}
	expected, err = c.Expected()
	return ctx, expected, cmp.Or(strictErr, mixedErr, lossErr, err)
}

func (h Transforms) PutPipeline(c *wire.Call) error {
	topic := c.Param(0)
	var spec api.PipelineSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	ctx, expected, err := conditions(c, "strict", "allow_mixed")
	if err != nil {
		return err
	}
	p, created, err := h.Broker.SetPipeline(ctx, topic, spec, expected)
	if err != nil {
		return err
	}
	return c.Response.Versioned(wire.PutStatus(created), p.Version, p)
}

func (h Transforms) GetPipeline(c *wire.Call) error {
	p, err := h.Broker.Pipeline(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, p.Version, p)
}

func (h Transforms) DeletePipeline(c *wire.Call) error {
	ctx, expected, err := conditions(c, "allow_mixed")
	if err != nil {
		return err
	}
	if err := h.Broker.DeletePipeline(ctx, c.Param(0), expected); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Transforms) RollbackPipeline(c *wire.Call) error {
	ctx, expected, err := conditions(c, "version", "allow_mixed")
	if err != nil {
		return err
	}
	version, err := parseVersion(c.HTTP.QueryArgs())
	if err != nil {
		return err
	}
	p, created, err := h.Broker.RollbackPipeline(ctx, c.Param(0), version, expected)
	if err != nil {
		return err
	}
	if p == nil {
		return c.Response.NoContent()
	}
	return c.Response.Versioned(wire.PutStatus(created), p.Version, p)
}

func (h Transforms) PromotePipeline(c *wire.Call) error {
	ctx, expected, err := conditions(c, "strict", "allow_mixed")
	if err != nil {
		return err
	}
	p, err := h.Broker.PromotePipeline(ctx, c.Param(0), expected)
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, p.Version, p)
}

func (h Transforms) PutView(c *wire.Call) error {
	name := c.Param(0)
	var spec api.ViewSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	ctx, expected, err := conditions(c, "strict")
	if err != nil {
		return err
	}
	v, created, err := h.Broker.PutView(ctx, name, spec, expected)
	if err != nil {
		return err
	}
	return c.Response.Versioned(wire.PutStatus(created), v.Version, v)
}

func (h Transforms) ListViews(c *wire.Call) error {
	views, err := h.Broker.Views(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.ViewList{Views: wire.OrEmpty(views)})
}

func (h Transforms) GetView(c *wire.Call) error {
	v, err := h.Broker.View(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, v.Version, v)
}

func (h Transforms) DeleteView(c *wire.Call) error {
	expected, err := c.Expected()
	if err != nil {
		return err
	}
	if err := h.Broker.DeleteView(c.Ctx, c.Param(0), expected); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Transforms) PutDerivation(c *wire.Call) error {
	name := c.Param(0)
	var spec api.DerivationSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	ctx, expected, err := conditions(c, "strict", "allow_mixed", "allow_data_loss")
	if err != nil {
		return err
	}
	d, created, err := h.Broker.PutDerivation(ctx, name, spec, expected)
	if err != nil {
		return err
	}
	return c.Response.Versioned(wire.PutStatus(created), d.Version, d)
}

func (h Transforms) ListDerivations(c *wire.Call) error {
	derivations, err := h.Broker.Derivations(c.Ctx)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.DerivationList{Derivations: wire.OrEmpty(derivations)})
}

func (h Transforms) GetDerivation(c *wire.Call) error {
	d, err := h.Broker.Derivation(c.Ctx, c.Param(0))
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, d.Version, d)
}

func (h Transforms) AlterDerivation(c *wire.Call) error {
	name := c.Param(0)
	var change api.DerivationChange
	if err := c.Body.Decode(c.Ctx, &change); err != nil {
		return err
	}
	if change == (api.DerivationChange{}) {
		return errcode.New(errcode.InvalidRequest, `change derivation %q: specify a change: {"paused":true}`, name)
	}
	expected, err := c.Expected()
	if err != nil {
		return err
	}
	d, err := h.Broker.AlterDerivation(c.Ctx, name, change, expected)
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, d.Version, d)
}

func (h Transforms) StartRebuild(c *wire.Call) error {
	name := c.Param(0)
	var spec api.RebuildSpec
	if err := c.Body.Decode(c.Ctx, &spec); err != nil {
		return err
	}
	expected, err := c.Expected()
	if err != nil {
		return err
	}
	d, err := broker.Rebuilds{Broker: h.Broker}.Start(c.Ctx, name, spec, expected)
	if err != nil {
		return err
	}
	return c.Response.Versioned(fasthttp.StatusOK, d.Version, d)
}

func (h Transforms) CancelRebuild(c *wire.Call) error {
	if err := (broker.Rebuilds{Broker: h.Broker}).Cancel(c.Ctx, c.Param(0)); err != nil {
		return err
	}
	return c.Response.NoContent()
}

func (h Transforms) DeleteDerivation(c *wire.Call) error {
	expected, err := c.Expected()
	if err != nil {
		return err
	}
	if err := h.Broker.DeleteDerivation(c.Ctx, c.Param(0), expected); err != nil {
		return err
	}
	return c.Response.NoContent()
}
