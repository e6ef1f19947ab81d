// Package bundle collects the files that a Python script needs: the modules and packages beside it that it imports, and
// those of its requirements.txt.
package bundle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/wasm/python"
)

// Requirements is the file beside a script that lists its packages, in the format of pip.
const Requirements = "requirements.txt"

// Module returns the module of the script in a file. The caller has read it.
func Module(ctx context.Context, file string, script []byte) ([]byte, error) {
	dir, name := filepath.Dir(file), filepath.Base(file)
	c := collector{dir: os.DirFS(dir), files: map[string][]byte{}, seen: map[string]bool{}}
	err := c.follow(script)
	// Requirements are often those of other programs in the directory. A script that needs none must not need pip.
	if _, missing := fs.Stat(c.dir, Requirements); err == nil && c.foreign && missing == nil {
		err = install(ctx, dir, func(packages fs.FS) error { return c.addTree(packages, ".", python.Packages) })
	}
	if err != nil {
		return nil, fmt.Errorf("bundle %s: %w", name, err)
	}
	delete(c.files, name)
	for path, content := range c.files {
		if isSource(path) {
			c.files[path] = withUnixLines(content)
		}
	}
	return python.Module(name, withUnixLines(script), c.files)
}

type collector struct {
	dir     fs.FS
	files   map[string][]byte
	size    int64           // of files
	seen    map[string]bool // top-level modules
	foreign bool            // one of them is neither standard nor in dir
}

// follow adds what source imports from dir, directly or not. A package is added whole, with its data files.
func (c *collector) follow(source []byte) error {
	for _, module := range python.Imports(source) {
		if c.seen[module] || python.IsStandard(module) {
			continue
		}
		c.seen[module] = true
		own, err := c.ownFiles(module)
		if err != nil {
			return err
		}
		c.foreign = c.foreign || len(own) == 0
		for _, file := range own {
			if err := c.add(c.dir, file, ""); err != nil {
				return err
			}
			if isSource(file) {
				if err := c.follow(c.files[file]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// ownFiles lists the files of a module in dir. A directory without Python source is not a package.
func (c *collector) ownFiles(module string) ([]string, error) {
	var files []string
	if info, err := fs.Stat(c.dir, module); err == nil && info.IsDir() {
		if files, err = filesBelow(c.dir, module); err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(files, isSource) {
		files = nil
	}
	if _, err := fs.Stat(c.dir, module+".py"); !errors.Is(err, fs.ErrNotExist) {
		files = append(files, module+".py")
	}
	return files, nil
}

// withUnixLines makes the module the same in every checkout. Python ignores the difference.
func withUnixLines(source []byte) []byte {
	return bytes.ReplaceAll(source, []byte("\r\n"), []byte("\n"))
}

func isSource(file string) bool { return path.Ext(file) == ".py" }

func (c *collector) addTree(from fs.FS, root, prefix string) error {
	files, err := filesBelow(from, root)
	for _, file := range files {
		if err == nil && !describesInstallation(file) {
			err = c.add(from, file, prefix)
		}
	}
	return err
}

func (c *collector) add(from fs.FS, file, prefix string) error {
	if slices.Contains([]string{".so", ".pyd", ".dylib", ".dll"}, path.Ext(file)) {
		return fmt.Errorf("%s is a native extension; %s", file, onlyPure)
	}
	info, err := fs.Stat(from, file)
	if err != nil {
		return err
	}
	if c.size += info.Size(); c.size > python.MaxBundledBytes {
		return fmt.Errorf("the files exceed %d bytes at %s", python.MaxBundledBytes, file)
	}
	c.files[path.Join(prefix, file)], err = fs.ReadFile(from, file)
	return err
}

// filesBelow omits hidden files, which can hold credentials, and compiled code.
func filesBelow(from fs.FS, root string) (files []string, err error) {
	err = fs.WalkDir(from, root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == root {
			return err
		}
		omitted := strings.HasPrefix(entry.Name(), ".") || entry.Name() == "__pycache__"
		if omitted && entry.IsDir() {
			return fs.SkipDir
		}
		if !omitted && !entry.IsDir() {
			files = append(files, file)
		}
		return nil
	})
	return files, err
}
