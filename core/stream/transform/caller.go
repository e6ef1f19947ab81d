package transform

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// metered makes the engine charge its work to the request's fuel meter, if there is one.
func metered(ctx context.Context) context.Context {
	if m := auth.MeterOf(ctx); m != nil {
		return engine.WithAccount(ctx, m)
	}
	return ctx
}

// attribute decides who shares a pipeline's instances, log lines and metrics.
func attribute(ctx context.Context, image *metadata.Image, spec Spec, built *pipeline.Spec) {
	if stored := spec.Version != 0; stored || !spec.Trial || spec.Authorized { // a dry run can claim any topic
		built.LogTopic = spec.Topic
	}
	for i := 1; i < len(spec.Inputs) && spec.Tail; i++ {
		built.LogInputs = append(built.LogInputs, spec.Inputs[i].Topic)
	}
	topic := image.Topic(spec.Topic)
	if !spec.AdHoc || topic == nil {
		return
	}
	// One reader's fetches of one topic reuse their instances. The id excludes an earlier topic of the same name.
	principal := auth.PrincipalOf(ctx)
	built.Scope = fmt.Sprint(topic.ID, " ", principal)
	// Permission to read a topic must not let a principal publish metrics, whose names can quote records.
	built.NoMetrics = principal != ""
}
