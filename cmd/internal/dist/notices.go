package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/cmd/internal/notice"
)

// wasmNotices is the file in which the build script of a committed WebAssembly module lists its third-party code.
const wasmNotices = "LICENSES"

// consoleNotices is the embedded file in which the bundler lists the third-party code of the web console.
const consoleNotices = "dist/licenses.md"

// goPackage is an entry in the output of go list.
type goPackage struct {
	Dir        string
	EmbedFiles []string
	Module     *struct { // nil in the standard library
		Path, Version, Dir string
		Main               bool
	}
}

// component is a Go module or the Go runtime.
type component struct {
	root, source string
	dirs         map[string]bool // its linked packages and their parent directories, relative to root
}

// notices returns the licenses of everything that a main package links or embeds. A missing license is an error.
func (p platform) notices(pkg string) ([]entry, error) {
	packages, err := p.dependencies(pkg)
	if err != nil {
		return nil, err
	}
	settings, err := p.goCommand("env", "GOVERSION", "GOROOT")
	if err != nil {
		return nil, err
	}
	goVersion, goRoot, _ := strings.Cut(strings.TrimSpace(string(settings)), "\n")
	components, files := map[string]component{}, map[string][]byte{}
	for _, linked := range packages {
		name, c := "Go runtime and standard library "+goVersion, component{root: goRoot, source: "https://go.dev/dl/"}
		if m := linked.Module; m != nil && m.Main {
			if err := addEmbeddedNotices(files, linked); err != nil {
				return nil, err
			}
			continue
		} else if m != nil {
			name = m.Path + " " + m.Version
			c = component{root: m.Dir, source: "https://pkg.go.dev/" + m.Path + "@" + m.Version}
		}
		if _, known := components[name]; !known {
			c.dirs = map[string]bool{}
			components[name] = c
		}
		for _, dir := range lineage(c.root, linked.Dir) {
			components[name].dirs[dir] = true
		}
	}
	if files["go"], err = goNotices(components); err != nil {
		return nil, err
	}
	var entries []entry
	for _, name := range slices.Sorted(maps.Keys(files)) {
		entries = append(entries, entry{name: "licenses/" + name + ".txt", content: files[name]})
	}
	return entries, nil
}

func (p platform) dependencies(pkg string) ([]goPackage, error) {
	listing, err := p.goCommand("list", "-deps", "-json=Dir,EmbedFiles,Module", pkg)
	if err != nil {
		return nil, err
	}
	var packages []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(listing)); decoder.More(); {
		var linked goPackage
		if err := decoder.Decode(&linked); err != nil {
			return nil, fmt.Errorf("parse go list: %w", err)
		}
		packages = append(packages, linked)
	}
	return packages, nil
}

// lineage lists dir and its parents up to root, relative to root.
func lineage(root, dir string) []string {
	var dirs []string
	for dir, err := filepath.Rel(root, dir); err == nil && dir != "."; dir = filepath.Dir(dir) {
		dirs = append(dirs, dir)
	}
	return append(dirs, ".")
}

func goNotices(components map[string]component) ([]byte, error) {
	var doc notice.Document
	for _, name := range slices.Sorted(maps.Keys(components)) {
		c := components[name]
		var files []notice.File
		for _, dir := range slices.Sorted(maps.Keys(c.dirs)) {
			found, err := notice.Files(c.root, dir)
			if err != nil {
				return nil, err
			}
			files = append(files, found...)
		}
		if !notice.Licensed(files) {
			return nil, fmt.Errorf("%s has no license file in %s; use a release that includes one", name, c.root)
		}
		doc.Add(name, "Source: "+c.source, files)
	}
	return append([]byte("Third-party Go code in Wasmill\n\n"), doc.Bytes()...), nil
}

// addEmbeddedNotices adds the notices of the web console or the modules that a package embeds. Those of modules are
// named after the directory of their lock.
func addEmbeddedNotices(files map[string][]byte, pkg goPackage) (err error) {
	if slices.Contains(pkg.EmbedFiles, consoleNotices) {
		if files["console"], err = os.ReadFile(filepath.Join(pkg.Dir, consoleNotices)); err != nil {
			return err
		}
	}
	for _, name := range pkg.EmbedFiles {
		if filepath.Ext(strings.TrimSuffix(name, ".gz")) != ".wasm" {
			continue
		}
		dir, text, err := lockedNotices(pkg.Module.Dir, filepath.Join(pkg.Dir, name))
		if err != nil {
			return err
		}
		files[strings.ReplaceAll(filepath.ToSlash(dir), "/", "-")] = text
	}
	return nil
}

// lockedNotices finds the notices that were written with a module: one lock has the hashes of both.
func lockedNotices(root, module string) (dir string, text []byte, err error) {
	wasm, err := os.ReadFile(module)
	if err != nil {
		return "", nil, err
	}
	for _, dir := range lineage(root, filepath.Dir(module)) {
		text, err := os.ReadFile(filepath.Join(root, dir, wasmNotices))
		if err != nil {
			continue
		}
		lock, err := os.ReadFile(filepath.Join(root, dir, filepath.Base(dir)+".lock"))
		if err == nil && locks(lock, wasm) && locks(lock, text) {
			return dir, text, nil
		}
	}
	return "", nil, fmt.Errorf("no lock lists both %s and a %s file; run the module's build.sh", module, wasmNotices)
}

func locks(lock, content []byte) bool {
	return bytes.Contains(lock, fmt.Appendf(nil, "sha256 %x ", sha256.Sum256(content)))
}
