// Package plugins embeds the modules of the built-in plugins. Each is a Rust crate in the directory of its name, and build.sh
// compiles them. Package builtin lists and describes them, and docs/ready-made.md is their manual.
package plugins

import (
	"embed"
	"errors"
	"fmt"
)

//go:embed */*.wasm
var modules embed.FS

// ErrUnknown means that no built-in plugin has a name.
var ErrUnknown = errors.New("no such plugin")

// Module returns the WebAssembly of a plugin.
func Module(name string) ([]byte, error) {
	wasm, err := modules.ReadFile(name + "/" + name + ".wasm")
	if err != nil {
		return nil, fmt.Errorf("%q: %w", name, ErrUnknown)
	}
	return wasm, nil
}
