package fetch

import (
	"context"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// RunView returns the view's output for each input record, or nil where there is none. Unlike a fetch, it lets the caller
// distinguish a failure from a filter, by the verdicts in result. The output is valid until result is reused.
func RunView(ctx context.Context, view *transform.Pipeline, in pipeline.Input, result *pipeline.Result) ([]*record.Record, error) {
	in.Place, in.Leave, in.MayStay = abi.PlaceView, transform.RefuseRoute, true
	if err := view.Run(ctx, in, result); err != nil {
		return nil, err
	}
	out := make([]*record.Record, len(in.Records))
	for _, e := range result.Own {
		if !e.Extra {
			out[e.Source] = new(*e.Record)
			hopcount.Restore(out[e.Source], &in.Records[e.Source])
		}
	}
	return out, nil
}
