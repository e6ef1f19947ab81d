// Package sdk carries the guest SDKs and the project templates inside the wasmill binary,
// writes new projects from them, and builds guests that are written in Go.
package sdk

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"sort"
	"strings"
	"text/template"
)

// Files are the guest SDKs (go, c, rust, assemblyscript) and the templates of new projects.
// Files that end in .tmpl are text/template sources.
//
//go:embed go/*.go go/wasmilltest/*.go go/jsonscan/*.go go/timezone/*.go go/members/*.go
//go:embed c/*.h
//go:embed rust/src rust/derive/Cargo.toml rust/derive/src
//go:embed assemblyscript/*.ts assemblyscript/testing.js
//go:embed js/wasmill.d.ts python/wasmill.pyi
//go:embed all:templates
var Files embed.FS

var (
	// ErrLanguage means that there is no SDK for the language; Languages lists those there are.
	ErrLanguage = errors.New("no SDK for this language")
	// ErrName means that the name of a project is not one that a module can have.
	ErrName = errors.New("not a name for a module")
	// ErrNotEmpty means that the directory of a new project has files in it.
	ErrNotEmpty = errors.New("the directory is not empty")
)

// language says what a project is made of besides its templates, which are in the directories of its name
// and of its job, and in common.
type language struct {
	sdk    map[string]string // files or directories of Files, and where they go in the project
	source string            // the file that authors change
	tests  string            // what its test runs
	needs  string
	job    string // the sample transform: "typed" declares fields, and "router" reads bytes
}

var languages = map[string]language{
	"go": {
		map[string]string{
			"go": "wasmill-sdk", "go/wasmilltest": "wasmill-sdk/wasmilltest", "go/jsonscan": "wasmill-sdk/jsonscan",
			"go/timezone": "wasmill-sdk/timezone", "go/members": "wasmill-sdk/members",
		},
		"main.go", "runs main_test.go natively, and the cases in the module", "Go 1.27 or newer", "typed",
	},
	"c": {
		map[string]string{"c/wasmill.h": "wasmill.h", "c/wasmill_json.h": "wasmill_json.h", "c/wasmill_test.h": "wasmill_test.h",
			"c/wasmill_state.h": "wasmill_state.h", "c/wasmill_state_test.h": "wasmill_state_test.h",
			"c/wasmill_table.h": "wasmill_table.h", "c/wasmill_table_test.h": "wasmill_table_test.h"},
		"transform.c", "runs transform_test.c natively, and the cases in the module", "clang 22 and lld (Debian: `apt install clang-22 lld-22`)", "router",
	},
	"rust": {
		map[string]string{
			"rust/src": "wasmill-sdk/src", "rust/src/json": "wasmill-sdk/src/json", "rust/src/fields": "wasmill-sdk/src/fields",
			"rust/derive": "wasmill-sdk/derive", "rust/derive/src": "wasmill-sdk/derive/src",
		},
		"src/lib.rs", "runs the tests in src/lib.rs natively, and the cases in the module", "Rust 1.100 with the target wasm32-wasip1 (`rustup target add wasm32-wasip1`)", "typed",
	},
	"ts": {
		map[string]string{
			"assemblyscript/wasmill.ts": "assembly/wasmill.ts", "assemblyscript/json.ts": "assembly/json.ts", "assemblyscript/testing.js": "tests/testing.js",
			"assemblyscript/state.ts": "assembly/state.ts", "assemblyscript/table.ts": "assembly/table.ts",
			"assemblyscript/wasmill_v1.ts": "assembly/wasmill_v1.ts",
		},
		"assembly/index.ts", "runs tests/transform.test.js in Node.js, and the cases in the module", "Node.js 26 or newer with npm, which installs the AssemblyScript compiler", "router",
	},
	"typescript": {
		map[string]string{"js/wasmill.d.ts": "wasmill.d.ts"},
		"index.ts", "runs the cases in the broker's JavaScript engine", "no toolchain, except npm to add packages or check types", "typed",
	},
	"js": {nil, "NAME.js", "runs the cases in the broker's JavaScript engine", "no toolchain: the broker runs the script", "typed"},
	"python": {
		map[string]string{"python/wasmill.pyi": "wasmill.pyi"},
		"transform.py", "runs the cases in the broker's Python interpreter", "no toolchain, except pip for the packages in requirements.txt", "typed",
	},
}

// Languages lists the languages that NewProject knows.
func Languages() []string {
	names := make([]string, 0, len(languages))
	for name := range languages {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

var projectName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,63}$`)

// NewProject writes a complete project for a transform called name into dir, which is
// created, or must be empty: sources with a test, the SDK, a Makefile and a README. It
// builds as it stands, without a network once the language's toolchain is there. What was
// written is left in place when a later file fails.
func NewProject(dir, name, lang string) error {
	l, ok := languages[lang]
	if !ok {
		return fmt.Errorf("new project %s: %q: %w; choose one of %s", name, lang, ErrLanguage, strings.Join(Languages(), ", "))
	}
	if !projectName.MatchString(name) {
		return fmt.Errorf("new project %q: %w: use lower-case letters, digits and dashes, a letter first, at most 64", name, ErrName)
	}
	if err := makeEmpty(dir); err != nil {
		return fmt.Errorf("new project %s: %w", name, err)
	}
	facts := map[string]string{
		"Name": name, "Ident": strings.ReplaceAll(name, "-", "_"),
		"Source": strings.Replace(l.source, "NAME", name, 1), "Tests": l.tests, "Needs": l.needs,
	}
	for _, templates := range []string{"common", l.job, lang} {
		if err := writeTemplates(dir, templates, facts); err != nil {
			return fmt.Errorf("new project %s: %w", name, err)
		}
	}
	for from, to := range l.sdk {
		if err := copySDK(from, filepath.Join(dir, filepath.FromSlash(to))); err != nil {
			return fmt.Errorf("new project %s: %w", name, err)
		}
	}
	return nil
}

// makeEmpty creates dir unless it is there and empty.
func makeEmpty(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if len(entries) > 0 {
		return fmt.Errorf("%s: %w: choose another one", dir, ErrNotEmpty)
	}
	return nil
}

// writeTemplates fills in the templates of a directory. In their paths "dot-" at the start of a name becomes a dot, and
// NAME the project's name.
func writeTemplates(dir, templates string, facts map[string]string) error {
	root := path.Join("templates", templates)
	return fs.WalkDir(Files, root, func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := Files.ReadFile(file)
		if err != nil {
			return err
		}
		filled, err := fill(file, string(text), facts)
		if err != nil {
			return err
		}
		to := strings.TrimSuffix(strings.TrimPrefix(file, root), ".tmpl")
		to = strings.NewReplacer("/dot-", "/.", "NAME", facts["Name"]).Replace(to)
		return write(filepath.Join(dir, filepath.FromSlash(to)), filled)
	})
}

func fill(file, text string, facts map[string]string) ([]byte, error) {
	t, err := template.New(path.Base(file)).Option("missingkey=error").Parse(text)
	if err != nil {
		return nil, fmt.Errorf("template %s: %w", file, err)
	}
	var filled bytes.Buffer
	if err := t.Execute(&filled, facts); err != nil {
		return nil, fmt.Errorf("template %s: %w", file, err)
	}
	return filled.Bytes(), nil
}

// copySDK copies a file of the SDK, or the files that stand in a directory of it, tests
// excepted: they need the rest of this repository.
func copySDK(from, to string) error {
	info, err := fs.Stat(Files, from)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		text, err := Files.ReadFile(from)
		if err != nil {
			return err
		}
		return write(to, text)
	}
	entries, err := Files.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		if err := copySDK(path.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func write(file string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}
