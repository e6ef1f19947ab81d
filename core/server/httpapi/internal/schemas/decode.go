package schemas

import (
	"encoding/base64"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/httpapi/internal/wire"
)

const maxDecodeValues = 100

func (h Registry) DecodeValues(c *wire.Call) error {
	var in api.DecodeRequest
	if err := c.Body.Decode(c.Ctx, &in); err != nil {
		return err
	}
	if n := len(in.Values); n == 0 || n > maxDecodeValues {
		return errcode.New(errcode.InvalidRequest, "values_b64 has %d values; send 1 to %d", n, maxDecodeValues)
	}
	values := make([][]byte, len(in.Values))
	for i, text := range in.Values {
		var err error
		if values[i], err = base64.StdEncoding.DecodeString(text); err != nil {
			return errcode.New(errcode.InvalidRequest, "values_b64[%d] is not standard, padded base64: %w", i, err)
		}
	}
	decoded, err := h.Broker.Decode(c.Ctx, values, c.Body.Memory.Add)
	if err != nil {
		return err
	}
	return c.Response.JSON(fasthttp.StatusOK, api.DecodeResult{Values: decoded})
}
