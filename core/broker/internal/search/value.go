package search

import (
	"context"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// Matches tests a record that has only a value. Unlike Apply, it is safe for concurrent use.
func (f *Filter) Matches(ctx context.Context, value []byte) (bool, error) {
	var result pipeline.Result
	in := pipeline.Input{Place: abi.PlaceView, Records: []record.Record{{Value: value}}, Brief: true}
	if err := f.run.Run(ctx, in, &result); err != nil {
		return false, transform.ModuleError(plugin, err)
	}
	return len(result.Kept) > 0, nil
}
