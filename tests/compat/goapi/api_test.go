package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/exp/apidiff"
)

func mustLoad(t *testing.T, dir string, packages ...string) *module {
	t.Helper()
	m, err := load(dir, packages...)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var pointerReceiver = regexp.MustCompile(`^\(\*([^)]+)\)`)

// breakingChanges lists the incompatible changes since a baseline. Each begins with the flattened name.
func breakingChanges(t *testing.T, baseline string, current *module) []string {
	t.Helper()
	check := func(name, source string) *types.Package {
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		config := types.Config{Importer: current.importer, IgnoreFuncBodies: true}
		pkg, err := config.Check("api", set, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return pkg
	}
	var changes []string
	for _, c := range apidiff.Changes(check("baseline", baseline), check("current", flatten(current))).Changes {
		if !c.Compatible {
			changes = append(changes, pointerReceiver.ReplaceAllString(c.Message, "$1"))
		}
	}
	slices.Sort(changes)
	return changes
}

// applyExceptions returns the changes that begin with no word of the list, and the words that match no change.
func applyExceptions(changes []string, list string) (remaining, unused []string) {
	remaining = slices.Clone(changes)
	for prefix := range strings.FieldsSeq(regexp.MustCompile(`#.*`).ReplaceAllString(list, "")) {
		matches := func(change string) bool { return strings.HasPrefix(change, prefix) }
		if !slices.ContainsFunc(changes, matches) {
			unused = append(unused, prefix)
		}
		remaining = slices.DeleteFunc(remaining, matches)
	}
	return remaining, unused
}

func TestReleasedAPIIsCompatible(t *testing.T) {
	baselines, err := filepath.Glob("testdata/*.api")
	if err != nil || len(baselines) == 0 {
		t.Fatalf("no baselines: %v", err)
	}
	current := mustLoad(t, "../../..", userPackages...)
	for _, baseline := range baselines {
		t.Run(filepath.Base(baseline), func(t *testing.T) {
			exceptions := strings.TrimSuffix(baseline, ".api") + ".except"
			remaining, unused := applyExceptions(breakingChanges(t, read(t, baseline), current), read(t, exceptions))
			if len(remaining) > 0 {
				t.Errorf("incompatible changes:\n%s", strings.Join(remaining, "\n"))
			}
			if len(unused) > 0 {
				t.Errorf("remove the unused exceptions from %s: %q", exceptions, unused)
			}
		})
	}
}

func TestExceptionsAcceptOnlyListedChanges(t *testing.T) {
	remaining, unused := applyExceptions([]string{"P_A: removed", "P_AB: removed"}, "# reason\n\nP_A:\nP_C:\n")
	if !slices.Equal(remaining, []string{"P_AB: removed"}) || !slices.Equal(unused, []string{"P_C:"}) {
		t.Errorf("remaining %q, unused %q", remaining, unused)
	}
}

const (
	exampleTypes = `
type Limits struct{ Max int }
type defaults struct{ Depth int }
type Config struct { Limits; defaults; Name string; id int }
func (Config) Check(int) error { return nil }
type Store interface{ Get() Config }
const Ratio = 0.5
`
	exampleFacade = `
import "example.com/m/p/internal/q"
type (Limits = q.Limits; Config = q.Config; Store = q.Store)
const Ratio = q.Ratio
`
)

// example compiles a module with a public package p, an internal package q and a public package that uses p.
func example(t *testing.T, p, q string) *module {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":            {Data: []byte("module example.com/m\ngo 1.26\n")},
		"p/p.go":            {Data: []byte("package p\n" + p)},
		"p/internal/q/q.go": {Data: []byte("package q\n" + q)},
		"user/user.go":      {Data: []byte(`package user; import "example.com/m/p"; func Open(p.Config) {}`)},
	}); err != nil {
		t.Fatal(err)
	}
	return mustLoad(t, dir, "./...")
}

func TestBreakingChangesAreDetected(t *testing.T) {
	baseline := flatten(example(t, exampleTypes, ""))
	for _, c := range []struct{ name, from, to, want string }{
		{"added field", "id int", "id, Added int", ""},
		{"removed field", "Name string;", "", "Config.Name: removed"},
		{"removed promoted field", "Depth int", "", "Config.Depth: removed"},
		{"changed signature", "Check(int)", "Check(int, ...int)", "Config.Check: changed"},
		{"pointer receiver", "(Config) Check", "(*Config) Check", "Config.Check: removed"},
		{"added interface method", "Get() Config", "Get() Config; Put()", "Store.Put: added"},
		{"not comparable", "id int", "id []int", "Config: old is comparable"},
		{"changed constant", "0.5", "0.25", "Ratio: value changed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			changed := strings.Replace(exampleTypes, c.from, c.to, 1)
			for layout, m := range map[string]*module{
				"in place":       example(t, changed, ""),
				"behind aliases": example(t, exampleFacade, changed),
			} {
				got := strings.Join(breakingChanges(t, baseline, m), "\n")
				if !strings.Contains(got, c.want) || c.want == "" && got != "" {
					t.Errorf("%s: got %q, want %q", layout, got, c.want)
				}
			}
		})
	}
}
