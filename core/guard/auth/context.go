package auth

import (
	"context"
	"sync/atomic"
)

type (
	principalKey struct{}
	meterKey     struct{}
)

// WithPrincipal attaches the principal that write pipelines see as the producer.
func WithPrincipal(ctx context.Context, principal string) context.Context {
	return context.WithValue(ctx, principalKey{}, &principal)
}

// WithIdentity is WithPrincipal for the principal of id, without copying it to the heap.
func WithIdentity(ctx context.Context, id *Identity) context.Context {
	return context.WithValue(ctx, principalKey{}, &id.Principal)
}

// PrincipalOf returns the principal that WithPrincipal attached, or "".
func PrincipalOf(ctx context.Context) string {
	if principal, ok := ctx.Value(principalKey{}).(*string); ok {
		return *principal
	}
	return ""
}

// FuelMeter sums the WebAssembly fuel that a request uses. A nil meter counts nothing. Safe for concurrent use.
type FuelMeter struct{ used atomic.Int64 }

// Add counts fuel.
func (m *FuelMeter) Add(fuel int64) {
	if m != nil {
		m.used.Add(fuel)
	}
}

// Take returns the fuel counted since the previous call.
func (m *FuelMeter) Take() int64 {
	if m == nil {
		return 0
	}
	return m.used.Swap(0)
}

// WithMeter attaches a meter.
func WithMeter(ctx context.Context, m *FuelMeter) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

// MeterOf returns the meter that WithMeter attached, or nil.
func MeterOf(ctx context.Context) *FuelMeter {
	m, _ := ctx.Value(meterKey{}).(*FuelMeter)
	return m
}
