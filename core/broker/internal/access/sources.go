package access

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/guard/auth"
)

// PermitsSource is Permits for the topic or view with a name.
func (r Readers) PermitsSource(ctx context.Context, op auth.Operation, name string) bool {
	return r.Permits(ctx, op, source.Named(name))
}

// Permitted returns a copy of names without the topics and views on which the caller lacks a permission.
func (r Readers) Permitted(ctx context.Context, op auth.Operation, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !r.PermitsSource(ctx, op, name) })
}
