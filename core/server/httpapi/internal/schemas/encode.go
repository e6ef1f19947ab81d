package schemas

import (
	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

// EncodeValue handles POST /v1/encode.
func (h Registry) EncodeValue(c *wire.Call) error {
	var in api.EncodeRequest
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	if in.Subject == "" || in.JSON == "" {
		return errcode.New(errcode.InvalidRequest, "subject or json is missing; send a subject, and JSON text as a string")
	}
	encoded, err := h.Broker.Encode(c.Ctx, in, c.Body.Memory.Add)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, encoded)
}
