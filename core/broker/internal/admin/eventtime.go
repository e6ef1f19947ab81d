package admin

import (
	"context"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/abi"
)

// fillTimeDefaults completes the idle timeout of a derivation, and the grace periods and dead-letter topics of its windows and joins.
func (svc *Derivations) fillTimeDefaults(ctx context.Context, c *metadata.PutDerivation) error {
	if !svc.Meta.Image().Upgraded() {
		c.DefaultIdleTimeoutMS = metadata.FormerIdleTimeoutMS
		if c.IdleTimeoutMS == metadata.IdleTimeoutAuto {
			c.IdleTimeoutMS = metadata.FormerIdleTimeoutMS
		}
		return nil
	}
	c.DefaultIdleTimeoutMS = metadata.IdleTimeoutAuto
	if c.Rows != nil { // no row is late
		return nil
	}
	return svc.Transforms.Loader.FillTimeDefaults(ctx, c.Topic, c.Stages, metadata.DefaultDeadLetterTopic(abi.PlaceDerivation, c.Name))
}
