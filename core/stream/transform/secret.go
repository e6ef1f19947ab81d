package transform

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// ProvideSecret adds builtin.GeneratedSecret to the secrets of the stages that need it, in place, and creates it if it is missing.
// The metadata then keeps it unchanged while a stage uses it. The previous release would not pass it to a stage.
func (l *Loader) ProvideSecret(ctx context.Context, stages []metadata.Stage) error {
	image := l.Image()
	for i := range stages {
		s := &stages[i]
		name, version, _ := metadata.ParseModuleRef(s.Module) // the check of the stage reports a wrong module
		m := image.Module(name, max(version, s.Version))
		if m == nil || !image.Upgraded() {
			continue
		}
		hash, err := l.unsigned(ctx, m.SHA256)
		if err != nil {
			return moduleFault(err, "stage %d: %w", i, err)
		}
		if !builtin.NeedsSecret(hash, s.Config) || slices.Contains(s.Secrets, builtin.GeneratedSecret) {
			continue
		}
		if err := l.GenerateSecret(ctx, builtin.GeneratedSecret); err != nil {
			return errcode.From(err).Reword("stage %d: cannot generate its secret: %w", i, err)
		}
		s.Secrets = append(slices.Clip(s.Secrets), builtin.GeneratedSecret)
	}
	return nil
}

// configureSecret gives a stage the generated secret. stage.Secrets has the values of s.Secrets. A dry run gets a fixed secret,
// so its results are the same on every cluster, and it cannot test guesses of the stored keys.
func configureSecret(spec Spec, s step, stage *pipeline.StageSpec) {
	switch at := slices.Index(s.Secrets, builtin.GeneratedSecret); {
	case !s.needsSecret:
	case spec.Trial && spec.Version == 0:
		stage.Config = withSetting(stage.Config, s.SecretSetting, builtin.TestSecret)
	case at >= 0:
		stage.Config = withSetting(stage.Config, s.SecretSetting, stage.Secrets[at])
	}
}
