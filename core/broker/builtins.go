package broker

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/stream/builtin"
)

// builtins stores a built-in plugin as a module when a stage names it without a version, and the module of that name is missing
// or outdated. The stage then has a version, which later releases of the broker do not change. The caller needs only read on the
// module, as for any stage.
type builtins struct {
	guard   *access.Guard
	modules *admin.Modules
}

// missing reports whether a stage names a built-in plugin that this broker does not know as a module.
func (b builtins) missing(s api.Stage) bool {
	return s.Version == 0 && b.guard.Image().Module(s.Module, 0) == nil && slices.Contains(builtin.Names(), s.Module)
}

// outdated reports whether a stage would get an earlier build of a built-in plugin, which this broker may replace. The
// previous release would not recognize the new build.
func (b builtins) outdated(s api.Stage) bool {
	if s.Version != 0 || len(b.modules.TrustedKeys) > 0 {
		return false
	}
	var hashes []string
	for _, m := range b.guard.Image().ModuleVersions(s.Module) {
		hashes = append(hashes, m.SHA256)
	}
	return builtin.Outdated(s.Module, hashes) && b.guard.Image().Upgraded()
}

// due reports whether a stage needs a plugin to be stored.
func (b builtins) due(s api.Stage) bool { return b.missing(s) || b.outdated(s) }

// code returns the plugin that a stage needs, or nil if it names a module.
func (b builtins) code(ctx context.Context, s api.Stage) ([]byte, error) {
	if !b.due(s) {
		return nil, nil
	}
	if err := b.guard.Allow(ctx, auth.Read, auth.Module.Named(s.Module)); err != nil {
		return nil, err
	}
	if err := b.guard.Refresh(ctx); err != nil || !b.due(s) { // another broker may have stored one
		return nil, err
	}
	return builtin.Module(s.Module)
}

// install stores the plugins that stages need.
func (b builtins) install(ctx context.Context, stages []api.Stage) error {
	for n, s := range stages[:min(len(stages), api.MaxStages)] { // more are refused later
		if err := b.store(ctx, s); err != nil {
			return errcode.From(err).Reword("stage %d: %s", n, errcode.From(err).Detail).With("stage", n)
		}
	}
	return nil
}

func (b builtins) store(ctx context.Context, s api.Stage) error {
	wasm, err := b.code(ctx, s)
	if wasm == nil {
		return err
	}
	_, _, err = b.modules.PutModule(ctx, s.Module, wasm)
	return err
}
