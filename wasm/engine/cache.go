package engine

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/compile"
	"github.com/wasmill/wasmill/wasm/module"
)

// prepareCache makes the directory of compiled code and reports whether the compiler can use it. wazero
// reads and writes the directory by itself, past any vfs.FS, so a file system that the operating system
// does not see has no cache.
func prepareCache(fsys vfs.FS, dir string) (usable bool, err error) {
	if err := fsys.MkdirAll(dir); err != nil {
		return false, fmt.Errorf("compile cache: %w", err)
	}
	made, err := fsys.Stat(dir)
	if err != nil {
		return false, fmt.Errorf("compile cache: %w", err)
	}
	if seen, err := os.Stat(dir); err != nil || !os.SameFile(made, seen) {
		return false, nil
	}
	// Nobody else may plant machine code. MkdirAll sets the mode of what it makes; this may be older.
	err = os.Chmod(dir, 0o700)
	if errors.Is(err, fs.ErrPermission) { // another user's code is not trusted
		err = errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700))
	}
	if err != nil {
		return false, fmt.Errorf("compile cache: %w", err)
	}
	return true, nil
}

// cacheOf is the directory with the compiled code of one module. Each has its own, so that it can be removed without
// knowing how the compiler names its files: when the module is gone, and when an entry is damaged. In it there is a
// directory by compile.Key, so that nothing is loaded that another compiler made, or for another processor.
func (e *Engine) cacheOf(hash [sha256.Size]byte) string {
	return path.Join(e.opts.CacheDir, hex.EncodeToString(hash[:]))
}

// fillCache has a module compiled by Options.Compile. dir is there when it succeeds, and never with a part of the code.
// What is not the module's fault is tried twice: a deletion of the same module may just have removed the directory.
func (e *Engine) fillCache(ctx context.Context, hash [sha256.Size]byte, wasm []byte, dir string) (err error) {
	for range 2 {
		err = e.compileInto(ctx, hash, wasm, dir)
		switch {
		case err == nil || ctx.Err() != nil:
			return err
		case errors.Is(err, compile.ErrRefused):
			return fmt.Errorf("%w: %w", module.ErrMalformed, err)
		case errors.Is(err, compile.ErrLimit):
			return fmt.Errorf("%w: %w", module.ErrTooLarge, err)
		}
	}
	return fmt.Errorf("%w: module %x: %w", ErrUnavailable, hash[:6], err)
}

func (e *Engine) compileInto(ctx context.Context, hash [sha256.Size]byte, wasm []byte, dir string) error {
	e.removeCache(hash)
	unfinished := dir + ".new"
	err := e.opts.FS.MkdirAll(unfinished)
	if err == nil {
		err = e.opts.Compile(ctx, compile.Job{Wasm: wasm, Dir: unfinished})
	}
	if err == nil {
		err = e.opts.FS.Rename(unfinished, dir)
	}
	if err == nil {
		err = writeCacheChecksum(dir)
	}
	if err != nil {
		e.removeCache(hash)
	}
	return err
}

// codeBytes is how much machine code a directory has; 0 when it is not there.
func codeBytes(dir string) (n int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.Mode().IsRegular() {
			n += info.Size()
		}
		return err
	})
	return n
}

// removeCache gives back the disk space of a module's compiled code.
func (e *Engine) removeCache(hash [sha256.Size]byte) {
	if e.opts.CacheDir == "" {
		return
	}
	if err := e.opts.FS.RemoveAll(e.cacheOf(hash)); err != nil {
		e.opts.Logger.Warn("cannot remove unused compiled code; retrying at the next startup", "dir", e.cacheOf(hash), "error", err)
	}
}

// Forget gives back the machine code of a module that was deleted, in memory and on disk, rather than keep it for the
// next use. What still uses it keeps it until it ends. sha256Hex is the hash of its bytes in lower-case hex.
func (e *Engine) Forget(sha256Hex string) {
	sum, err := hex.DecodeString(sha256Hex)
	if err != nil || len(sum) != sha256.Size {
		return // no module has that
	}
	hash := [sha256.Size]byte(sum)
	e.mu.Lock()
	c := e.codes[hash]
	if c != nil {
		c.gone = true
	}
	e.mu.Unlock()
	if c != nil { // pools that are kept for who asks next
		for _, p := range c.allPools() {
			p.finish()
		}
	}
	e.mu.Lock()
	idle := c != nil && slices.Contains(e.idle, c)
	if idle {
		e.dropLocked(c)
	}
	e.mu.Unlock()
	if idle {
		c.destroy()
	}
	if idle || c == nil {
		e.removeCache(hash)
	}
}

// SweepCache removes the compiled code of all modules that are not known, by the SHA-256 of their bytes in lower-case hex.
func (e *Engine) SweepCache(known func(sha256Hex string) bool) error {
	if e.opts.CacheDir == "" {
		return nil
	}
	entries, err := e.opts.FS.ReadDir(e.opts.CacheDir)
	if err != nil {
		return fmt.Errorf("compile cache: %w", err)
	}
	var errs []error
	for _, entry := range entries {
		if !known(entry.Name()) {
			errs = append(errs, e.opts.FS.RemoveAll(path.Join(e.opts.CacheDir, entry.Name())))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("compile cache: %w", err)
	}
	return nil
}
