package transform

import (
	"crypto/sha256"
	"fmt"

	"github.com/wasmill/wasmill/core/internal/schema/builtin"
	"github.com/wasmill/wasmill/wasm/module/signature"
)

// BuiltinOf is Loader.Builtin for a module that is not stored.
func BuiltinOf(wasm []byte) string {
	if body, err := signature.Unsigned(wasm); err == nil {
		wasm = body
	}
	return builtin.Name(fmt.Sprintf("%x", sha256.Sum256(wasm)))
}

// OutdatedBuiltin is builtin.Outdated.
func OutdatedBuiltin(name string, versions []string) bool { return builtin.Outdated(name, versions) }
