//go:build unix

package harness

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Change replaces a text that occurs once in a file of a module that Wasmill depends on, or of Wasmill itself if Module is
// empty.
type Change struct {
	Module, File string
	Old, New     string
}

// Variant builds the binary with a change that breaks it, for tests that must find out. The change is made to a copy, which
// nothing else is built from.
func Variant(tb testing.TB, c Change) (bin string) {
	tb.Helper()
	if c.Module == "" {
		return CombinedVariant(tb, c)
	}
	return buildVariant(tb, "-modfile", "go.mod", c.apply)
}

// CombinedVariant is Variant with several changes to Wasmill itself, which are made in order.
func CombinedVariant(tb testing.TB, changes ...Change) (bin string) {
	tb.Helper()
	return buildVariant(tb, "-overlay", "overlay.json", func(root, dir string) error { return overlayChanges(root, dir, changes) })
}

// buildVariant builds the binary with a flag of go build that names a file, which prepare writes into dir.
func buildVariant(tb testing.TB, flag, file string, prepare func(root, dir string) error) (bin string) {
	tb.Helper()
	dir := tb.TempDir()
	bin = filepath.Join(dir, "wasmill")
	root, err := moduleRoot()
	if err == nil {
		err = prepare(root, dir)
	}
	if err == nil {
		err = compile(root, bin, flag, filepath.Join(dir, file))
	}
	if err != nil {
		tb.Fatal(err)
	}
	return bin
}

// apply writes a go.mod in which a changed copy takes the place of the module.
func (c Change) apply(root, dir string) error {
	list := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", c.Module)
	list.Dir = root
	source, err := list.Output()
	if err != nil {
		return fmt.Errorf("find the source of %s: %w", c.Module, err)
	}
	changed := filepath.Join(dir, "changed")
	if err := os.CopyFS(changed, os.DirFS(strings.TrimSpace(string(source)))); err != nil {
		return err
	}
	file := filepath.Join(changed, c.File)
	if err := replaceOnce(file, file, c.Old, c.New); err != nil {
		return err
	}
	sums, err := os.ReadFile(filepath.Join(root, "go.sum"))
	if err != nil {
		return err
	}
	requirements, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return err
	}
	requirements = fmt.Appendf(requirements, "\nreplace %s => %s\n", c.Module, changed)
	if err := os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o600); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "go.mod"), requirements, 0o600)
}

// overlayChanges writes an overlay.json in which changed copies take the place of the files.
func overlayChanges(root, dir string, changes []Change) error {
	files := map[string]string{}
	for i, c := range changes {
		file := filepath.Join(root, c.File)
		from := cmp.Or(files[file], file)
		files[file] = filepath.Join(dir, fmt.Sprintf("changed%d.go", i))
		if err := replaceOnce(from, files[file], c.Old, c.New); err != nil {
			return err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": files})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), text, 0o600)
}

// replaceOnce copies a file with a replacement for a text that occurs once in it.
func replaceOnce(from, to, old, replacement string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if n := strings.Count(string(text), old); n != 1 {
		return fmt.Errorf("%q is %d times in %s, not once", old, n, from)
	}
	return os.WriteFile(to, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600)
}
