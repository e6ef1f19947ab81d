package admin

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/wasm/abi"
)

// describedStage is a resolved stage with the traits of its module.
type describedStage struct {
	shuffle.Stage
	stored metadata.Stage
}

func (g groupings) describe(ctx context.Context, stages []metadata.Stage) ([]describedStage, error) {
	traits, err := g.Loader.ShuffleStages(ctx, g.Image, stages)
	if err != nil {
		return nil, err
	}
	described := make([]describedStage, len(stages))
	for i, s := range stages {
		described[i] = describedStage{traits[i], s}
	}
	return described, nil
}

func traitsOf(stages []describedStage) []shuffle.Stage {
	return shape.Convert(stages, func(s describedStage) shuffle.Stage { return s.Stage })
}

// hides reports whether a record can pass the stage without a result.
func (s describedStage) hides() bool {
	return s.Is(builtin.Unknown) || s.Is(builtin.Filters) && !s.Is(builtin.LooksUp) || s.Drops ||
		s.stored.OnError == abi.OnErrorDrop || s.stored.OnError == abi.OnErrorDeadLetter
}

// guardsKeys reports whether a built-in stage replaces keys, or stops those with personal data.
func (s describedStage) guardsKeys() bool {
	return !s.Is(builtin.Unknown) && (s.ChangesKeys || s.SearchesKeys)
}

func (s describedStage) readsTables() bool { return len(s.stored.Tables) > 0 }
