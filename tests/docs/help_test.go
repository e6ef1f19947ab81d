//go:build unix

package docs

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// Reasons why an example cannot run.
const (
	startsBroker = "starts a broker on a fixed port, or with the host's files"
	needsCluster = "needs several brokers"
	otherHost    = "names another host"
	endless      = "runs until it is interrupted"
	benchmark    = "loads a broker for ten seconds or more"
)

// parsedOnly lists the examples that do not run, by a part of their text. Their flags are still parsed.
var parsedOnly = map[string]string{
	"wasmill serve":                  startsBroker,
	"wasmill dev":                    startsBroker,
	"rebuild revenue --cancel":       "needs a rebuild in progress",
	"wasmill bench":                  benchmark,
	"wasmill cluster drain 2":        needsCluster,
	"maintenance enable 2":           needsCluster,
	"maintenance disable 2":          needsCluster,
	"wasmill cluster remove 2":       needsCluster,
	"--replication 3":                needsCluster,
	"--lost 2,3":                     needsCluster,
	"wasmill link ":                  "needs a second cluster; docs/links.md has one",
	"--to-context prod":              "needs a second cluster",
	"s3://":                          "needs an S3 service",
	"--server https://broker-1:8640": otherHost,
	"--to-server http://other:8640":  otherHost,
	"wasmill sink create":            otherHost,
	"--follow":                       endless,
	"tail -F":                        endless,
	"consume orders --group billing": endless,
	"wasmill queue work":             endless,
}

// placeholders maps the paths and ids in examples to those of testdata/help.sh.
var placeholders = map[string]string{
	"/backup/wasmill":               "backup",
	"/var/lib/wasmill":              "wasmill-data",
	"20260301T020000.000Z-M2XVQOTK": `"$backup_id"`,
	"0-17-1x9f3kq0c2m7a":            `"$receipt"`,
	"3jhsfmo6x62l":                  `"$token_id"`,
}

var (
	commandHeading = regexp.MustCompile(`^## (wasmill.*)`)
	// leavesSandbox matches URLs, addresses and absolute paths, which an example must not reach from a test.
	leavesSandbox = regexp.MustCompile(`://|[\w.-]:8\d\d\d\b|[ =]/\w`)
	// invocation matches the wasmill command of an example, without what the shell or a child process gets.
	invocation = regexp.MustCompile(`\bwasmill .*?(?: \| | > | -- |$)`)
)

// helpExamples returns the example lines by command. A test in cmd/wasmill keeps the reference equal to the help.
func helpExamples(reference string) map[string][]string {
	examples, lines := map[string][]string{}, strings.Split(reference, "\n")
	for _, b := range parsePage(cliReference, reference).blocks {
		if b.language != "sh" {
			continue
		}
		for _, line := range slices.Backward(lines[:b.line]) {
			if m := commandHeading.FindStringSubmatch(line); m != nil {
				command := strings.TrimPrefix(m[1], "wasmill ")
				examples[command] = append(examples[command], strings.Split(strings.TrimSpace(b.code), "\n")...)
				break
			}
		}
	}
	return examples
}

// helpPlan is what the test does with the examples.
type helpPlan struct {
	lines    map[string]string // the shell lines to run, by command
	problems []string
}

func planHelp(examples map[string][]string, parsedOnly, placeholders map[string]string) helpPlan {
	plan, used := helpPlan{lines: map[string]string{}}, map[string]bool{}
	for command, lines := range examples {
		for _, line := range lines {
			runs := true
			for part := range parsedOnly {
				if strings.Contains(line, part) {
					runs, used[part] = false, true
				}
			}
			for part, replacement := range placeholders {
				if runs && strings.Contains(line, part) {
					line, used[part] = strings.ReplaceAll(line, part, replacement), true
				}
			}
			switch {
			case !runs:
				// With --help, the command parses its flags and does nothing else.
				line = strings.TrimRight(invocation.FindString(line), "|>- ") + " --help"
			case leavesSandbox.MatchString(line):
				plan.problems = append(plan.problems, "needs an entry in parsedOnly or placeholders: "+line)
				continue
			}
			plan.lines[command] += line + "\n"
		}
	}
	for _, part := range slices.Concat(slices.Collect(maps.Keys(parsedOnly)), slices.Collect(maps.Keys(placeholders))) {
		if !used[part] {
			plan.problems = append(plan.problems, "stale entry: no example contains "+part)
		}
	}
	slices.Sort(plan.problems)
	return plan
}

// run executes a scenario after the functions of testdata/examples.sh, against one broker with authentication.
func (p helpPlan) run(t *testing.T, scenario string) error {
	t.Helper()
	const token = "the-admin-token-of-the-help-examples"
	s := script{
		source: readFile(t, "tests/docs/testdata/examples.sh") + scenario + "\nfinish\n",
		files:  map[string]string{"identity.wasm": string(wasmtest.Identity())},
		broker: harness.Options{Args: []string{"--auth=on", "--allow-outbound=127.0.0.1"}, Env: []string{"WASMILL_ADMIN_TOKEN=" + token}},
	}
	pending := t.TempDir()
	for command, lines := range p.lines {
		if err := os.WriteFile(filepath.Join(pending, command), []byte(lines), 0o600); err != nil {
			return err
		}
	}
	s.env = []string{"WASMILL_TOKEN=" + token, "PENDING=" + pending}
	return s.run(t)
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestHelpExamples(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	plan := planHelp(helpExamples(readFile(t, cliReference)), parsedOnly, placeholders)
	if len(plan.problems) > 0 {
		t.Fatal(strings.Join(plan.problems, "\n"))
	}
	if err := plan.run(t, readFile(t, "tests/docs/testdata/help.sh")); err != nil {
		t.Errorf("%v; correct the example and regenerate %s, or add a fixture to testdata/help.sh", err, cliReference)
	}
}

func TestStaleAndUnsafeHelpEntriesAreFound(t *testing.T) {
	examples := helpExamples("## wasmill copy\n```sh\nwasmill copy a b --to-server http://b\nwasmill copy a /b\n" +
		"tail -F a | wasmill copy a b -F | cat\n```\n")
	plan := planHelp(examples, map[string]string{"tail -F": endless, "--gone": endless}, map[string]string{"/gone": "x"})
	want := []string{
		"needs an entry in parsedOnly or placeholders: wasmill copy a /b",
		"needs an entry in parsedOnly or placeholders: wasmill copy a b --to-server http://b",
		"stale entry: no example contains --gone", "stale entry: no example contains /gone",
	}
	if !slices.Equal(plan.problems, want) {
		t.Errorf("got %q, want %q", plan.problems, want)
	}
	if got, want := plan.lines["copy"], "wasmill copy a b -F --help\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBrokenHelpExamplesAreFound(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for name, c := range map[string]struct {
		example, scenario string
		fails             bool
	}{
		"correct":         {"wasmill consume orders", "wasmill topic create orders", false},
		"missing fixture": {"wasmill consume orders | cat", "", true},
		"unknown flag":    {"wasmill consume orders --follow --gone", "", true},
		"unknown command": {"wasmill version", "examples gone", true},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planHelp(map[string][]string{"consume": {c.example}}, parsedOnly, nil)
			if err := plan.run(t, c.scenario); (err != nil) != c.fails {
				t.Errorf("got %v, want failure: %v", err, c.fails)
			}
		})
	}
}
