package compile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/tetratelabs/wazero"
)

// Child compiles the module on standard input, as the arguments behind Command say, and returns the exit code. Nothing
// else may run in the process.
func Child(args []string) int {
	code, err := child(args, os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return code
}

func child(args []string, in io.Reader) (code int, err error) {
	var t task
	if len(args) != 1 {
		return exitSystem, errors.New("this command is internal: it compiles a module in a process with limits")
	}
	if err := json.Unmarshal([]byte(args[0]), &t); err != nil {
		return exitSystem, err
	}
	t.Limits = t.Limits.withDefaults()
	// The collector works harder before either limit is reached.
	debug.SetMemoryLimit(min(t.Limits.MemoryBytes/2, t.Limits.ResidentBytes/8*5))
	go watchMemory(t.Limits.ResidentBytes)
	if err := limit(t.Limits); err != nil {
		return exitSystem, fmt.Errorf("limit the process: %w", err)
	}
	if t.Wasm, err = io.ReadAll(in); err != nil {
		return exitSystem, err
	}
	return compile(t)
}

func compile(t task) (code int, err error) {
	defer func() {
		if r := recover(); r != nil {
			code, err = exitRefused, fmt.Errorf("cannot compile the module: %v", r)
		}
	}()
	ctx := context.Background()
	cache, err := wazero.NewCompilationCacheWithDir(t.Dir)
	if err != nil {
		return exitSystem, err
	}
	rt := wazero.NewRuntimeWithConfig(ctx, Config().WithCompilationCache(cache))
	// Neither is closed: the process ends.
	_, err = rt.CompileModule(ctx, t.Wasm)
	switch {
	case err == nil:
		return exitDone, nil
	case tooLarge(err):
		return exitLimit, fmt.Errorf("its machine code is larger than %d bytes", t.Limits.CodeBytes)
	case errors.As(err, new(*fs.PathError)), errors.As(err, new(syscall.Errno)):
		return exitSystem, err
	default:
		return exitRefused, err
	}
}
