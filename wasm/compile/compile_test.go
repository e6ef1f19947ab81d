package compile

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tetratelabs/wazero"
	"go.uber.org/goleak"

	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// The test binary is the program that a Process starts.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Command {
		os.Exit(Child(os.Args[2:]))
	}
	os.Setenv(Always, "1")
	goleak.VerifyTestMain(m)
}

func fill(t *testing.T, p Process, wasm []byte) (dir string, err error) {
	t.Helper()
	dir = t.TempDir()
	return dir, p.Fill(t.Context(), Job{Wasm: wasm, Dir: dir})
}

func files(t *testing.T, dir string) (names []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// What the child leaves is what this process would have made: it loads it, and compiles nothing.
func TestCodeIsLoaded(t *testing.T) {
	wasm := wasmtest.Commands(0)
	dir, err := fill(t, Process{}, wasm)
	if err != nil {
		t.Fatal(err)
	}
	made := files(t, dir)
	if len(made) != 1 {
		t.Fatalf("the directory has %q, want one file", made)
	}
	before, err := os.Stat(made[0])
	if err != nil {
		t.Fatal(err)
	}
	cache, err := wazero.NewCompilationCacheWithDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer cache.Close(t.Context())
	rt := wazero.NewRuntimeWithConfig(t.Context(), Config().WithCompilationCache(cache))
	defer rt.Close(t.Context())
	if _, err := rt.CompileModule(t.Context(), wasm); err != nil {
		t.Fatal(err)
	}
	after, err := os.Stat(made[0])
	if err != nil || !os.SameFile(before, after) || len(files(t, dir)) != 1 {
		t.Errorf("the module was compiled again: %v, %q", err, files(t, dir))
	}
}

// nested is a module with blocks in each other: compilers take very long over a few hundred kilobytes of them.
func nested(depth int) []byte {
	return wasmtest.With(wasmtest.Parts{Process: func(c *wasmtest.Code) {
		for range depth {
			c.Block()
		}
		for range depth {
			c.End()
		}
		c.I64(0)
	}})
}

// claiming is a module of a few bytes that says it has n functions.
func claiming(n uint64) []byte {
	count := binary.AppendUvarint(nil, n)
	out := append([]byte("\x00asm\x01\x00\x00\x00\x01\x04\x01\x60\x00\x00\x03"), byte(len(count)))
	return append(out, count...)
}

func TestHostileModules(t *testing.T) {
	for name, c := range map[string]struct {
		wasm   []byte
		limits Limits
		want   error
		says   string
	}{
		"not a module":       {[]byte("hello, world"), Limits{}, ErrRefused, "magic"},
		"too much processor": {nested(100_000), Limits{CPU: time.Second}, ErrLimit, "CPU time"},
		"too much memory":    {claiming(1 << 30), Limits{MemoryBytes: 512 << 20}, ErrLimit, "the compiler exited"},
		"resident memory":    {nested(100_000), Limits{ResidentBytes: 16 << 20}, ErrLimit, "more than 16 MiB"},
		"too much code":      {wasmtest.Commands(0), Limits{CodeBytes: 100}, ErrLimit, "larger than 100 bytes"},
		"too late":           {nested(100_000), Limits{Wait: time.Nanosecond}, ErrLimit, "not compiled within"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, err := fill(t, Process{Limits: c.limits}, c.wasm)
			if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want %v with %q in it", err, c.want, c.says)
			}
			if left := files(t, dir); c.want == ErrRefused && len(left) > 0 {
				t.Errorf("%q are left", left)
			}
		})
	}
}

// What is not the module's fault is no ErrRefused and no ErrLimit.
func TestFaultsOfTheSystem(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end()
	for name, c := range map[string]struct {
		ctx     context.Context
		process Process
		dir     string
		want    error
	}{
		"cancelled":    {ended, Process{}, t.TempDir(), context.Canceled},
		"no program":   {t.Context(), Process{Program: "/nowhere/wasmill"}, t.TempDir(), fs.ErrNotExist},
		"killed":       {t.Context(), script(t, "kill -9 $$"), t.TempDir(), nil},
		"no directory": {t.Context(), Process{}, "/proc/nowhere", nil},
	} {
		err := c.process.Fill(c.ctx, Job{Wasm: wasmtest.Identity(), Dir: c.dir})
		if err == nil || errors.Is(err, ErrRefused) || errors.Is(err, ErrLimit) || c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestKeyTellsModulesApart(t *testing.T) {
	a, b := Key([]byte("a")), Key([]byte("b"))
	if a == b || a != Key([]byte("a")) || len(a) != 32 {
		t.Errorf("keys %q and %q", a, b)
	}
}

// script returns a compiler that runs a shell command.
func script(t *testing.T, command string) Process {
	t.Helper()
	name := filepath.Join(t.TempDir(), "compiler")
	if err := os.WriteFile(name, []byte("#!/bin/sh\n"+command+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return Process{Program: name}
}

func TestCompilesWhenThePriorityCannotBeSet(t *testing.T) {
	launcher := "nice -n 10"
	if os.Geteuid() == 0 {
		launcher += " setpriv --bounding-set -sys_nice"
	}
	if err := exec.Command("sh", "-c", launcher+" true").Run(); err != nil {
		t.Skipf("%s: %v", launcher, err)
	}
	if _, err := fill(t, script(t, "exec "+launcher+" '"+os.Args[0]+`' "$@"`), wasmtest.Identity()); err != nil {
		t.Fatal(err)
	}
}
