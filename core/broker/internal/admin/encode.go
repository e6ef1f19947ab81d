package admin

import (
	"bytes"
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Encode implements broker.Schemas.Encode, with the id of the subject's latest schema.
func Encode(
	ctx context.Context, schemas *serde.Cache, id int, req api.EncodeRequest, reserve func(bytes int) error,
) (*api.EncodeResult, error) {
	session := schemas.Begin(ctx)
	defer session.Close()
	value, err := session.Create(id, []byte(req.JSON))
	if abort, aborted := errors.AsType[*pipeline.AbortError](err); aborted {
		return nil, abort.Err
	}
	if err != nil {
		return nil, errcode.New(errcode.InvalidRecord, "cannot encode the JSON with subject %q: %w", req.Subject, err)
	}
	if err := reserve(3 * len(value)); err != nil { // the result, and its base64 in the response
		return nil, err
	}
	return &api.EncodeResult{SchemaID: id, Value: bytes.Clone(value)}, nil
}
