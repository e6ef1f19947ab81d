package broker

import (
	"context"
	"errors"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/schema/registry"
)

// Decode converts values in the registry's wire format to JSON. A schema that the caller may not read is reported as
// missing. reserve accounts for the memory of the result.
func (s Schemas) Decode(ctx context.Context, values [][]byte, reserve func(bytes int) error) ([]api.DecodedValue, error) {
	if err := s.b.guard.Authenticated(ctx); err != nil {
		return nil, err
	}
	mayRead := func(id int) (bool, error) {
		_, err := s.Serve(ctx, &registry.Request{Op: registry.GetID, ID: id})
		if errors.As(err, new(*registry.Refusal)) {
			return false, nil
		}
		return err == nil, err
	}
	return admin.Decode(ctx, s.b.schemaCache, values, mayRead, reserve)
}
