package httpapi

import (
	"encoding/base64"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
)

const maxDecodeValues = 100

func decodeValues(c *call, b *broker.Broker) error {
	var in api.DecodeRequest
	if err := c.decode(&in); err != nil {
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
	decoded, err := broker.NewSchemas(b).Decode(c.ctx, values, c.parsed.Add)
	if err != nil {
		return err
	}
	return c.answerJSON(fasthttp.StatusOK, api.DecodeResult{Values: decoded})
}
