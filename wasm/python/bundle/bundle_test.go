package bundle

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// build bundles main.py of a new directory with files.
func build(t *testing.T, files map[string]string) ([]byte, error) {
	t.Helper()
	dir, tree := t.TempDir(), fstest.MapFS{}
	for name, content := range files {
		tree[name] = &fstest.MapFile{Data: []byte(content)}
	}
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	return Module(t.Context(), filepath.Join(dir, "main.py"), []byte(files["main.py"]))
}

func has(wasm []byte, file string) bool { return bytes.Contains(wasm, []byte("/"+file+"\x00")) }

func TestOnlyImportedFilesAreBundled(t *testing.T) {
	t.Setenv("PYTHON", "not-needed")
	wasm, err := build(t, map[string]string{
		"main.py": "import json, wasmill, helper", "helper.py": "from geo.cities import find\nimport main",
		"geo/cities.py": "import helper", "geo/data/cities.csv": "", "geo/.env": "", "geo/__pycache__/cities.pyc": "",
		"unrelated.py": "", Requirements: "numpy",
	})
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]bool{
		"helper.py": true, "geo/cities.py": true, "geo/data/cities.csv": true,
		"geo/.env": false, "geo/__pycache__/cities.pyc": false, "unrelated.py": false,
	} {
		if has(wasm, file) != want {
			t.Errorf("%s: bundled is %t", file, !want)
		}
	}
}

func TestNativeFilesAreRefused(t *testing.T) {
	_, err := build(t, map[string]string{"main.py": "import fast", "fast/__init__.py": "", "fast/_speed.abi3.so": ""})
	if err == nil || !strings.Contains(err.Error(), "fast/_speed.abi3.so is a native extension") {
		t.Error(err)
	}
}

// wheel returns version 1 of a package with one module and one program.
func wheel(t *testing.T, name, metadata string) string {
	var b bytes.Buffer
	w, info := zip.NewWriter(&b), name+"-1.dist-info/"
	err := w.AddFS(fstest.MapFS{
		name + ".py":              {},
		info + "RECORD":           {},
		info + "WHEEL":            {Data: []byte("Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")},
		info + "METADATA":         {Data: []byte("Metadata-Version: 2.1\nName: " + name + "\nVersion: 1\n" + metadata)},
		info + "entry_points.txt": {Data: []byte("[console_scripts]\nrun-" + name + " = " + name + ":main\n")},
	})
	if err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestRequirements(t *testing.T) {
	if program, err := findPython(); testing.Short() || err != nil || exec.Command(program, "-I", "-m", "pip", "-V").Run() != nil {
		t.Skip("needs pip")
	}
	project := func(requirement string) map[string]string {
		return map[string]string{
			"main.py": "import outer", Requirements: "--no-index\n--find-links wheels\n" + requirement,
			"wheels/outer-1-py3-none-any.whl":                 wheel(t, "outer", "Requires-Dist: inner; python_version == '3.11'\n"),
			"wheels/inner-1-py3-none-any.whl":                 wheel(t, "inner", ""),
			"wheels/mixed-1-py3-none-any.whl":                 wheel(t, "mixed", "Requires-Dist: fast\n"),
			"wheels/fast-1-cp311-cp311-manylinux1_x86_64.whl": wheel(t, "fast", ""),
		}
	}
	wasm, err := build(t, project("outer"))
	if err != nil || !has(wasm, ".packages/inner.py") || !has(wasm, ".packages/outer-1.dist-info/METADATA") {
		t.Fatalf("the packages are not bundled: %v", err)
	}
	if has(wasm, "RECORD") || has(wasm, "run-outer") {
		t.Error("the module has files that depend on the machine")
	}
	if _, err := build(t, project("mixed")); err == nil || !strings.Contains(err.Error(), "fast is a native extension") {
		t.Errorf("a native dependency: %v", err)
	}
}
