package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// module holds the type information of a compiled Go module.
type module struct {
	path     string
	public   []*types.Package // packages that other modules can import, sorted by path
	importer types.Importer   // resolves the module's packages and their dependencies
}

// userPackages are the packages that other programs may import, as in tests/public_test.go.
var userPackages = strings.Fields(`
	./sdk/client/go ./sdk/go ./sdk/go/jsonscan ./sdk/go/wasmilltest ./core/api ./core/errcode ./core/record`)

// load compiles packages of the module in dir and reads the export data. The API is the one for Linux on every host.
func load(dir string, packages ...string) (*module, error) {
	list := []string{"list", "-export", "-deps", "-json=ImportPath,Name,Export,DepOnly,Module"}
	cmd := exec.Command("go", append(list, packages...)...)
	cmd.Dir, cmd.Stderr, cmd.Env = dir, os.Stderr, append(os.Environ(), "GOOS=linux")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("compile %s: %w", dir, err)
	}
	exports := map[string]string{}
	m := &module{importer: importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("the module does not depend on %s", path)
		}
		return os.Open(exports[path])
	})}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p struct {
			ImportPath, Name, Export string
			DepOnly                  bool
			Module                   struct{ Path string }
		}
		if err := list.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		exports[p.ImportPath] = p.Export
		if p.DepOnly || p.Export == "" || p.Name == "main" || isInternal(p.ImportPath) {
			continue
		}
		pkg, err := m.importer.Import(p.ImportPath)
		if err != nil {
			return nil, err
		}
		m.path, m.public = p.Module.Path, append(m.public, pkg)
	}
	slices.SortFunc(m.public, func(a, b *types.Package) int { return strings.Compare(a.Path(), b.Path()) })
	return m, nil
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }
