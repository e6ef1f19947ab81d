// Package javascript turns a script into a module that is a transform like any other: the module of core, which holds the
// QuickJS engine, with the script as one more of its data segments. So a script is stored, validated, metered and run as
// what others compile.
//
// core is built by core/build.sh and stands in git. What a script sees is written down in sdk/js.
package javascript

import (
	"bytes"
	_ "embed"
	"fmt"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/wasmill/wasmill/wasm/interpreter"
)

//go:embed core/core.wasm
var plainCore []byte

// stateCore also has wasmill.state. Its imports confine a module to derivations, so only scripts whose code
// contains stateAccessor get it.
//
//go:embed core/core-state.wasm
var stateCore []byte

const stateAccessor = "wasmill.state"

// MaxBytes is the size of the largest script, without its source map.
const MaxBytes = 4 << 20

// Module returns a module that runs a script. Errors in the script name it as file, unless it has an inline source map.
func Module(file string, script []byte) ([]byte, error) {
	source, sourceMap := cutSourceMap(script)
	switch {
	case len(script) == 0:
		return nil, fmt.Errorf("%w: %s is empty", interpreter.ErrScript, file)
	case len(source) > MaxBytes:
		return nil, fmt.Errorf("%w: %s has %d bytes, the limit is %d", interpreter.ErrScript, file, len(source), MaxBytes)
	case len(script)-len(source) > maxSourceMapBytes:
		return nil, fmt.Errorf("%w: the source map of %s has %d bytes, the limit is %d; omit its sourcesContent",
			interpreter.ErrScript, file, len(script)-len(source), maxSourceMapBytes)
	case !utf8.Valid(script):
		return nil, fmt.Errorf("%w: %s is not UTF-8", interpreter.ErrScript, file)
	}
	open := openPlain
	code := withoutText(source)
	mentions := func(accessor string) bool { return bytes.Contains(code, []byte(accessor)) }
	if mentions(stateAccessor) {
		open = openState
	}
	core, err := open()
	if err != nil {
		return nil, err
	}
	table := newSourceTable(sourceMap)
	header := appendWords(nil, 0, len(table.positions)/positionBytes, len(table.names), len(file)+1+len(source))
	text := slices.Concat(header, table.positions, table.names, []byte(file+"\x00"), script) // see core/source.c
	standIns := interpreter.StandIns{}
	for bit, i := range optionalImports {
		if slices.ContainsFunc(i.accessors, mentions) {
			text[0] |= 1 << bit
		} else {
			standIns[i.name] = i.unused
		}
	}
	return core.Module(text, standIns), nil
}

var (
	openPlain = sync.OnceValues(func() (*interpreter.Core, error) { return interpreter.Open(plainCore) })
	openState = sync.OnceValues(func() (*interpreter.Core, error) { return interpreter.Open(stateCore) })
)

// optionalImports are kept only for scripts whose code contains an accessor: older brokers and stages without the
// capability refuse them. Other scripts get an unused import of the same type in their place, which the core never calls.
// The order is that of the bits in core/source.h.
var optionalImports = []struct {
	accessors    []string
	name, unused interpreter.Import
}{
	{[]string{"wasmill.principal"}, interpreter.Host("principal"), interpreter.WASI("args_sizes_get")},
	{[]string{"wasmill.table"}, interpreter.Host("table_get"), interpreter.WASI("path_readlink")},
	{[]string{"Intl", "toLocale"}, interpreter.Host("time_zone"), interpreter.WASI("fd_read")},
	{[]string{"paths"}, interpreter.Host("declare_fields"), interpreter.Host("random")},
}
