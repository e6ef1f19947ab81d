package authn

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/errcode"
)

// Current returns AUTHENTICATION_UNAVAILABLE if credentials or permissions may have changed without this broker knowing.
// It waits briefly for a lease that is being renewed.
func Current(ctx context.Context, l *lease.Lease) error {
	if l.Await(ctx) == nil {
		return nil
	}
	return unavailable()
}

func unavailable() error {
	return errcode.New(errcode.AuthenticationUnavailable,
		"this broker has no contact with the metadata quorum, so it cannot verify permissions; retry on another broker").
		With("fenced", true)
}
