package broker

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// Encode converts JSON to the registry's wire format, with the latest schema of a subject that the caller may read.
// reserve accounts for the memory of the result.
func (s Schemas) Encode(ctx context.Context, req api.EncodeRequest, reserve func(bytes int) error) (*api.EncodeResult, error) {
	latest, err := s.Serve(ctx, &registry.Request{Op: registry.GetVersion, Subject: req.Subject, Version: registry.Latest})
	if errors.As(err, new(*registry.Refusal)) {
		return nil, errcode.New(errcode.NotFound, "subject %.255q has no schema; register one first", req.Subject)
	}
	if err != nil {
		return nil, err
	}
	return admin.Encode(ctx, s.b.schemaCache, latest.Versions[0].ID, req, reserve)
}
