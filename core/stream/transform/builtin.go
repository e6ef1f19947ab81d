package transform

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/wasm/module/signature"
)

// BuiltinOf is Loader.Builtin for a module that is not stored.
func BuiltinOf(wasm []byte) string {
	if body, err := signature.Unsigned(wasm); err == nil {
		wasm = body
	}
	return builtin.Name(fmt.Sprintf("%x", sha256.Sum256(wasm)))
}

// Describe returns the traits of a resolved stage. A module that does not exist or cannot be read has the role builtin.Unknown.
func (l *Loader) Describe(ctx context.Context, image *metadata.Image, s metadata.Stage) (_ *builtin.Traits, err error) {
	var plugin string
	if m := image.Module(s.Module, s.Version); m != nil {
		plugin, err = l.Builtin(ctx, m.SHA256)
	}
	return builtin.Describe(plugin, withDefaultKeep(&s, s.Config)), err
}
