package admin

import (
	"context"
	"fmt"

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
		return svc.refuseNewWindows(ctx, c)
	}
	c.DefaultIdleTimeoutMS = metadata.IdleTimeoutAuto
	if c.Rows != nil { // no row is late
		return nil
	}
	letters := metadata.DefaultDeadLetterTopic(abi.PlaceDerivation, c.Name)
	return svc.Transforms.Loader.FillTimeDefaults(ctx, c.Topic, c.Output, c.Stages, letters)
}

// refuseNewWindows refuses the windows that the previous release could not run.
func (svc *Derivations) refuseNewWindows(ctx context.Context, c *metadata.PutDerivation) error {
	loader := svc.Transforms.Loader
	stages, err := loader.Image().ResolveStages(abi.PlaceDerivation, c.Topic, c.Stages)
	for i, s := range stages {
		traits, err := loader.Describe(ctx, loader.Image(), s)
		if err != nil {
			return err
		}
		if traits.UsesArrival || traits.TimeZone != "" {
			return refuseBeforeUpgrade(fmt.Sprintf("derivation %s: stage %d", c.Name, i), "time_zone or keep_from")
		}
	}
	return err
}
