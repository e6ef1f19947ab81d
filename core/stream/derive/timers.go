package derive

import (
	"cmp"
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Timers are the stages of a derivation that write results when stream time passes.
type Timers []TimedStage

// TimedStage is a stage of Timers.
type TimedStage struct {
	Clock   int   // the index in Stand.Clocks
	Grace   int64 // ms
	Windows bool  // it closes windows, so its state notes the grace period, and Clock.Closed is valid

	// periods is equal in two stages that divide the same timestamps in the same way.
	periods     string
	waits       bool // it is a window or a join, and no module of the user
	indivisible bool // see builtin.Traits
}

// TimersOf describes a version of a derivation.
func TimersOf(ctx context.Context, loader *transform.Loader, image *metadata.Image, d *metadata.Derivation) (all Timers, _ error) {
	if d.OnRows() {
		return nil, nil
	}
	clocks, timestamps := 0, ""
	for _, s := range d.Stages {
		traits, err := loader.Describe(ctx, image, s)
		if err != nil {
			return nil, err
		}
		stateful, err := loader.KeepsState(ctx, image.Module(s.Module, s.Version))
		if err != nil {
			return nil, err
		}
		if traits.SetsTimestamps {
			timestamps += traits.TimeRule
		}
		if traits.FinalResults || traits.Is(builtin.Joins) || stateful && traits.Is(builtin.Unknown) {
			all = append(all, TimedStage{
				Clock: clocks, Grace: builtin.Milliseconds(cmp.Or(traits.Grace, s.DefaultGrace)), waits: traits.Waits(),
				Windows: traits.FinalResults, periods: traits.Plugin + traits.TimeRule + timestamps, indivisible: traits.Indivisible,
			})
		}
		if stateful {
			clocks++
		}
	}
	return all, nil
}

// Wait reports whether a stage is a window or a join.
func (t Timers) Wait() bool {
	return slices.ContainsFunc(t, func(s TimedStage) bool { return s.waits })
}

// Indivisible reports whether a stage has that trait.
func (t Timers) Indivisible() bool {
	return slices.ContainsFunc(t, func(s TimedStage) bool { return s.indivisible })
}

// Match reports whether one version can continue the windows and joins of another.
func (t Timers) Match(other Timers) bool {
	return slices.EqualFunc(t, other, func(a, b TimedStage) bool { return a.periods == b.periods })
}
