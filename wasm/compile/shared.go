package compile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tetratelabs/wazero"
)

// sharedDir is where the processes of a test run share machine code, because hundreds of tests use the same plugins.
// Only the linker sets it, for the Makefile's test targets: no flag or variable can make a release load code from there.
var sharedDir string

// Always names the environment variable with which a test of compilation stops the sharing of machine code.
const Always = "TEST_COMPILE_ALWAYS"

// minSharedBytes exempts the hand-written modules of tests. They are cheap, and exercise the compiler's process.
const minSharedBytes = 32 << 10

func sharing() bool { return sharedDir != "" && os.Getenv(Always) == "" }

// withSharedCache serves the runtimes that have no cache of their own.
func withSharedCache(config wazero.RuntimeConfig) wazero.RuntimeConfig {
	if !sharing() {
		return config
	}
	cache, err := wazero.NewCompilationCacheWithDir(filepath.Join(sharedDir, "runtimes"))
	if err != nil {
		return config
	}
	return config.WithCompilationCache(cache)
}

// InProcess is Process.Fill without a process and its limits, for the brokers that tests open in their own process.
func InProcess(ctx context.Context, job Job) error {
	return fillOnce(ctx, job, "in-process", func() error {
		code, err := compile(task{Job: job})
		if code == exitRefused {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
		return err
	})
}

// fillOnce calls fill, unless the same compiler has already compiled the module in this test run.
func fillOnce(ctx context.Context, job Job, compiler string, fill func() error) error {
	if !sharing() || len(job.Wasm) < minSharedBytes || ctx.Err() != nil {
		return fill()
	}
	entry := filepath.Join(sharedDir, Key(append([]byte(compiler), job.Wasm...)))
	if _, err := os.Stat(entry); err == nil {
		return os.CopyFS(job.Dir, os.DirFS(entry))
	}
	if err := fill(); err != nil {
		return err
	}
	_ = publish(os.DirFS(job.Dir), entry) // another process may be first; otherwise the next test compiles again
	return nil
}

// publish makes a copy of code appear whole at entry.
func publish(code fs.FS, entry string) error {
	if err := os.MkdirAll(sharedDir, 0o700); err != nil {
		return err
	}
	unfinished, err := os.MkdirTemp(sharedDir, "new-")
	if err != nil {
		return err
	}
	err = os.CopyFS(unfinished, code)
	if files, _ := fs.Glob(os.DirFS(unfinished), "*/*"); err == nil && len(files) > 0 { // a deletion may have emptied code
		err = os.Rename(unfinished, entry)
	}
	return errors.Join(err, os.RemoveAll(unfinished))
}
