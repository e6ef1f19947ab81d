package engine

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/compile"
	"github.com/wasmill/wasmill/wasm/module"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// compilations counts what an engine has compiled in other processes.
type compilations struct {
	n    atomic.Int32
	fail func(n int32) error // before compilation n, from 1; nil: none
}

func (c *compilations) compile(ctx context.Context, job compile.Job) error {
	n := c.n.Add(1)
	if c.fail != nil {
		if err := c.fail(n); err != nil {
			return err
		}
	}
	return compile.Process{}.Fill(ctx, job)
}

// TestCompileCache: a module is compiled once, restarts or not, unless its code is damaged.
func TestCompileCache(t *testing.T) {
	dir := t.TempDir() + "/cache"
	var made compilations
	start := func(want int32) {
		t.Helper()
		e, _ := newEngine(t, Options{CacheDir: dir, Compile: made.compile})
		if got, err := process(newPool(t, e, wasmtest.Identity(), PoolOptions{}), batch("a")); err != nil || got != "keep0" {
			t.Fatalf("got %q, %v", got, err)
		}
		if n := made.n.Load(); n != want {
			t.Fatalf("%d compilations, want %d", n, want)
		}
	}
	start(1)
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm() != 0o700 {
		t.Fatalf("cache directory: %v, %v", info.Mode(), err)
	}
	start(1)
	files := cacheFiles(t, dir)
	if len(files) != 1 {
		t.Fatalf("the cache has %q", files)
	}
	for i, damage := range []func(b []byte) []byte{
		func(b []byte) []byte { b[len(b)/2] ^= 0xff; return b },
		func(b []byte) []byte { return b[:len(b)/3] },
		func(b []byte) []byte { return nil },
		func(b []byte) []byte { b[0] = 0; return b },
	} {
		b, err := os.ReadFile(files[0])
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(files[0], damage(b), 0o600); err != nil {
			t.Fatal(err)
		}
		start(int32(i) + 2)
	}
}

// A compilation that the system fails is tried again, and one that the module fails is not.
func TestCompilationsThatFail(t *testing.T) {
	system := errors.New("no more processes")
	for name, c := range map[string]struct {
		fail func(n int32) error
		n    int32
		want error
	}{
		"once":    {func(n int32) error { return map[int32]error{1: system}[n] }, 2, nil},
		"always":  {func(int32) error { return system }, 2, system},
		"refused": {func(int32) error { return compile.ErrRefused }, 1, module.ErrMalformed},
		"limit":   {func(int32) error { return compile.ErrLimit }, 1, module.ErrTooLarge},
	} {
		made := compilations{fail: c.fail}
		dir := t.TempDir()
		e, _ := newEngine(t, Options{CacheDir: dir, Compile: made.compile})
		m, err := e.Compile(t.Context(), wasmtest.Identity())
		if err == nil {
			m.Release()
		}
		if !errors.Is(err, c.want) || made.n.Load() != c.n {
			t.Errorf("%s: %v after %d compilations, want %v after %d", name, err, made.n.Load(), c.want, c.n)
		}
		if files := cacheFiles(t, dir); err != nil && len(files) > 0 {
			t.Errorf("%s: %q are left", name, files)
		}
	}
}

// What is wrong with the cache is not the module's fault.
func TestCompilesWithoutACacheThatFails(t *testing.T) {
	dir := t.TempDir()
	e, _ := newEngine(t, Options{CacheDir: dir})
	wasm := wasmtest.Identity()
	if err := os.WriteFile(fmt.Sprintf("%s/%x", dir, sha256.Sum256(wasm)), []byte("not a directory"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := process(newPool(t, e, wasm, PoolOptions{}), batch("a")); err != nil || got != "keep0" {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestCacheKeepsToItsFileSystem: an injected file system sees the directory made and cleaned up, and where
// the operating system does not see it nothing is written beside it.
func TestCacheKeepsToItsFileSystem(t *testing.T) {
	var ops []string
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		ops = append(ops, string(op.Kind))
		return nil
	})
	dir := t.TempDir() + "/cache"
	e, _ := newEngine(t, Options{CacheDir: dir, FS: fsys})
	wasm := wasmtest.Identity()
	entry := fmt.Sprintf("%s/%x", dir, sha256.Sum256(wasm))
	if err := os.WriteFile(entry, []byte("not a directory"), 0o600); err != nil {
		t.Fatal(err)
	}
	newPool(t, e, wasm, PoolOptions{})
	if want := []string{"mkdir-all", "stat", "remove-all"}; !slices.Equal(ops, want) {
		t.Errorf("operations %q, want %q", ops, want)
	}
	if info, err := os.Stat(entry); err != nil || !info.IsDir() {
		t.Errorf("the damaged entry is still there: %v", err)
	}

	dir = t.TempDir() + "/cache"
	if err := os.Mkdir(dir, 0o755); err != nil { // another directory of the same name
		t.Fatal(err)
	}
	memory := vfs.NewMem()
	e, _ = newEngine(t, Options{CacheDir: dir, FS: memory})
	newPool(t, e, wasm, PoolOptions{})
	if files := cacheFiles(t, dir); len(files) > 0 {
		t.Errorf("written past the file system: %q", files)
	}
	refused := errors.New("refused")
	if _, err := New(Options{CacheDir: dir, FS: vfs.NewFaulty(memory, vfs.FailAt(1, refused))}); !errors.Is(err, refused) {
		t.Errorf("New when the directory cannot be made: %v", err)
	}
}

func hashOf(wasm []byte) string { return fmt.Sprintf("%x", sha256.Sum256(wasm)) }

// TestUnusedCodeIsGivenBack: memory has the code of what is used, or was just now; the cache that of every module until
// it is deleted.
func TestUnusedCodeIsGivenBack(t *testing.T) {
	dir := t.TempDir()
	e, _ := newEngine(t, Options{CacheDir: dir, IdleModules: 2})
	module := func(n int) []byte { // the same with another custom section
		return append(wasmtest.Identity(), 0, 3, 1, 'x', byte(n))
	}
	expect := func(when string, compiled int, want ...int) {
		t.Helper()
		var hashes []string
		for _, n := range want {
			hashes = append(hashes, hashOf(module(n)))
		}
		slices.Sort(hashes)
		entries, err := os.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, entry := range entries {
			got = append(got, entry.Name())
		}
		if !slices.Equal(got, hashes) || len(e.codes) != compiled {
			t.Fatalf("%s there is code of %q, and of %d modules in memory; want %q and %d", when, got, len(e.codes), hashes, compiled)
		}
	}
	push := func(n int) {
		t.Helper()
		m, err := e.Compile(t.Context(), module(n))
		if err != nil {
			t.Fatal(err)
		}
		m.Release()
	}
	used := newPool(t, e, module(0), PoolOptions{})
	for n := range 5 {
		push(n)
	}
	expect("after five modules", 3, 0, 1, 2, 3, 4)
	e.Forget(hashOf(module(4)))
	e.Forget(hashOf(module(1)))
	expect("after two were deleted", 2, 0, 2, 3)
	busy, err := openPool(e, module(5), PoolOptions{})
	if err != nil {
		t.Fatal(err)
	}
	e.Forget(hashOf(module(5)))
	if got, err := process(busy, batch("a")); err != nil || got != "keep0" {
		t.Errorf("a deleted module that is in use: %q, %v", got, err)
	}
	busy.Close()
	expect("when nobody uses a deleted one any more", 2, 0, 2, 3)
	if err := e.SweepCache(func(hash string) bool { return hash != hashOf(module(2)) }); err != nil {
		t.Fatal(err)
	}
	expect("after a sweep", 2, 0, 3)
	if got, err := process(used, batch("a")); err != nil || got != "keep0" {
		t.Errorf("%q, %v", got, err)
	}
}

func cacheFiles(t *testing.T, dir string) []string {
	t.Helper()
	var files []string
	var walk func(string)
	walk = func(d string) {
		entries, err := os.ReadDir(d)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if name := d + "/" + e.Name(); e.IsDir() {
				walk(name)
			} else if !strings.HasSuffix(name, checksumSuffix) {
				files = append(files, name)
			}
		}
	}
	walk(dir)
	return files
}
