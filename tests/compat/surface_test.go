//go:build unix

// Package compat checks that the command line, the HTTP API, the metrics, the module ABI and the SDKs of the last
// release still work. The exported Go API is checked in goapi, and stored data in tests/olddata.
package compat

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/wasmill/wasmill/tests/harness"
)

const (
	root = "../.."
	// Tests in core/server/httpapi and core/server/telemetry compare these files with what the broker serves.
	openAPIFile = "core/server/httpapi/openapi.json"
	metricsFile = "core/server/telemetry/testdata/metrics.golden"
	// A test in wasm/abi compares this file with what the broker links.
	abiFile = "sdk/spec/abi-v1.md"
)

var (
	release  = flag.String("release", "", "write the baseline of the release with this name")
	checkout = flag.String("checkout", root, "source tree of the release")
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m, os.Stderr)) }

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

func currentBinary(t *testing.T) string {
	t.Helper()
	binary, err := harness.Binary()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// section returns the lines under a heading of a help text.
func section(help, heading string) string {
	_, rest, _ := strings.Cut(help, "\n"+heading+":\n")
	body, _, _ := strings.Cut(rest, "\n\n")
	return body
}

var flagLine = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)( \S+)?`)

// commands lists a command with its aliases, flags and subcommands.
func commands(help func(path []string) string, path ...string) []string {
	text, name := help(path), strings.Join(append([]string{"wasmill"}, path...), " ")
	items := []string{"command " + name}
	for alias := range strings.FieldsSeq(strings.ReplaceAll(section(text, "Aliases"), ",", "")) {
		items = append(items, "command "+name+" alias "+alias)
	}
	for _, m := range flagLine.FindAllStringSubmatch(section(text, "Flags")+"\n"+section(text, "Global Flags"), -1) {
		item := "flag " + name + " " + m[2]
		if m[1] != "" {
			items = append(items, item+" alias "+m[1])
		}
		if m[3] != "" && !strings.Contains(m[3], "[=") {
			item += " VALUE"
		}
		items = append(items, item)
	}
	for line := range strings.Lines(section(text, "Available Commands")) {
		items = append(items, commands(help, append(slices.Clone(path), strings.Fields(line)[0])...)...)
	}
	return items
}

func helpOf(t *testing.T, binary string) func([]string) string {
	return func(path []string) string { return run(t, binary, append(slices.Clone(path), "--help")...) }
}

// routes lists the operations of an OpenAPI document with their parameters, media types and JSON fields.
func routes(t *testing.T, document string) (items []string) {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	content := func(prefix string, c openapi3.Content) {
		for name, media := range c {
			items = append(items, prefix+" "+name)
			items = append(items, fields(prefix+" ", media.Schema)...)
		}
	}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			route := "route " + method + " " + path
			items = append(items, route)
			for _, p := range slices.Concat(item.Parameters, op.Parameters) {
				if p.Value.In != openapi3.ParameterInPath {
					items = append(items, route+" "+p.Value.In+" "+p.Value.Name)
				}
			}
			if op.RequestBody != nil {
				content(route+" request", op.RequestBody.Value.Content)
			}
			for status, response := range op.Responses.Map() {
				if status[0] == '2' {
					content(route+" response", response.Value.Content)
				}
			}
		}
	}
	return items
}

// fields lists the paths of the properties in a schema.
func fields(prefix string, schema *openapi3.SchemaRef) (items []string) {
	if schema == nil {
		return nil
	}
	s := schema.Value
	for name, property := range s.Properties {
		items = append(append(items, prefix+"."+name), fields(prefix+"."+name, property)...)
	}
	for _, part := range slices.Concat(s.AllOf, s.AnyOf, s.OneOf) {
		items = append(items, fields(prefix, part)...)
	}
	return append(items, fields(prefix+"[]", s.Items)...)
}

var labelName = regexp.MustCompile(`[{,](\w+)="`)

// metrics lists the metrics of a Prometheus scrape with their types and labels.
func metrics(scrape string) (items []string) {
	var name, kind string
	for line := range strings.Lines(scrape) {
		if _, err := fmt.Sscanf(line, "# TYPE %s %s", &name, &kind); err == nil {
			items = append(items, "metric "+name+" "+kind)
		} else if strings.HasPrefix(line, "wasmill_") {
			for _, m := range labelName.FindAllStringSubmatch(line, -1) {
				items = append(items, "metric "+name+" label "+m[1])
			}
		}
	}
	return items
}

var (
	functionRow   = regexp.MustCompile("(?m)^\\| `(\\w+)` \\| `(\\(.*?)` \\|")
	parameterName = regexp.MustCompile(`\w+: `)
)

// functions lists the imports and exports in the ABI specification with their signatures.
func functions(specification string) (items []string) {
	for _, m := range functionRow.FindAllStringSubmatch(specification, -1) {
		items = append(items, "function "+m[1]+" "+parameterName.ReplaceAllString(m[2], ""))
	}
	return items
}

// surface lists the names that scripts, HTTP clients, dashboards and modules depend on.
func surface(t *testing.T, binary, tree string) []string {
	t.Helper()
	items := slices.Concat(commands(helpOf(t, binary)), routes(t, read(t, tree, openAPIFile)),
		metrics(read(t, tree, metricsFile)), functions(read(t, tree, abiFile)))
	slices.Sort(items)
	return slices.Compact(items)
}

// entries reads the lines of a file that are neither empty nor comments.
func entries(t *testing.T, file string) []string {
	t.Helper()
	return slices.DeleteFunc(strings.Split(read(t, file), "\n"), func(s string) bool { return s == "" || s[0] == '#' })
}

// missing returns the items of want that are not in got.
func missing(want, got []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(item string) bool { return slices.Contains(got, item) })
}

func TestReleasedSurfaceIsCompatible(t *testing.T) {
	if *release != "" {
		binary := filepath.Join(t.TempDir(), "wasmill")
		run(t, "go", "-C", *checkout, "build", "-o", binary, "./cmd/wasmill")
		text := strings.Join(surface(t, binary, *checkout), "\n") + "\n"
		if err := os.WriteFile("testdata/"+*release+".surface", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	baselines, err := filepath.Glob("testdata/*.surface")
	if err != nil || len(baselines) == 0 {
		t.Fatalf("no baselines: %v", err)
	}
	current := surface(t, currentBinary(t), root)
	var removed []string
	for _, baseline := range baselines {
		for _, item := range missing(entries(t, baseline), current) {
			removed = append(removed, strings.TrimSuffix(filepath.Base(baseline), ".surface")+" "+item)
		}
	}
	exceptions := entries(t, "testdata/surface.except")
	for _, item := range missing(removed, exceptions) {
		t.Errorf("released but no longer available: %s", item)
	}
	for _, item := range missing(exceptions, removed) {
		t.Errorf("unused exception: %s", item)
	}
}

func TestSurfaceChangesAreDetected(t *testing.T) {
	baseline := entries(t, "testdata/09cd665b.surface")
	type source struct {
		text string
		list func(text string) []string
	}
	list := []string{"topic", "list"}
	cli := source{helpOf(t, currentBinary(t))(list), func(text string) []string {
		return commands(func([]string) string { return text }, list...)
	}}
	http := source{read(t, root, openAPIFile), func(text string) []string { return routes(t, text) }}
	scrape := source{read(t, root, metricsFile), metrics}
	abi := source{read(t, root, abiFile), functions}
	for _, c := range []struct {
		source
		from, to, want string
	}{
		{cli, "--server", "--broker", "flag wasmill topic list --server VALUE"},
		{cli, "--json[=true|false]", "--json style", "flag wasmill topic list --json"},
		{cli, "list, ls", "list", "command wasmill topic list alias ls"},
		{http, `"/v1/fetch"`, `"/v2/fetch"`, "route POST /v1/fetch"},
		{http, `"cluster_id"`, `"cluster_key"`, "route GET /v1/cluster response .cluster_id"},
		{scrape, "wasmill_group_lag", "wasmill_lag", "metric wasmill_group_lag gauge"},
		{scrape, "budget=", "pool=", "metric wasmill_memory_limit_bytes label budget"},
		{abi, "ttl: i64", "ttl: i32", "function state_put (i32, i32, i32, i32, i64)"},
		{abi, "`timer_set`", "`set_timer`", "function timer_set (i32, i32, i64)"},
	} {
		before := slices.Contains(missing(baseline, c.list(c.text)), c.want)
		after := slices.Contains(missing(baseline, c.list(strings.ReplaceAll(c.text, c.from, c.to))), c.want)
		if before || !after {
			t.Errorf("%s: reported before the change: %t, after the change: %t", c.want, before, after)
		}
	}
}
