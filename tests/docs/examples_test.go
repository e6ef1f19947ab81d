//go:build unix

package docs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/tests/harness"
)

const (
	// documentedAddress is replaced by the address of the test's broker.
	documentedAddress = "127.0.0.1:8640"
	// documentedKafkaAddress is replaced by that broker's Kafka address.
	documentedKafkaAddress = "127.0.0.1:9092"
	// cliReference is generated from help text, whose examples need the fixtures of TestHelpExamples.
	cliReference = "docs/cli.md"
	// separator encloses the output of each command that has a "# prints:" comment.
	separator = "\x1e"
	// startServer runs a page's own "wasmill serve" command on a free port until the script ends.
	startServer = `coproc { exec %s --http 127.0.0.1:0 2>serve.log; }; trap "kill $COPROC_PID; wait" EXIT; ` +
		`read -r _ _ _ ready _ <&"${COPROC[0]}"; unset WASMILL_SERVER` + "\n"
	// pageTimeout stops an example that never ends.
	pageTimeout = 8 * time.Minute
)

var (
	expectation = regexp.MustCompile(`^(.*\S)\s+# prints: (.*)$`)
	// needsSkip matches commands that would bind a fixed port or change the host.
	needsSkip = regexp.MustCompile(`(?m)^[^#\n]*\b(wasmill (serve|dev)|systemctl|docker|sudo|make|install)\b`)
)

func TestMain(m *testing.M) {
	os.Exit(harness.Main(m, os.Stderr))
}

// script is a page's shell examples as one bash program, so that later examples see the state of earlier ones.
type script struct {
	source   string
	files    map[string]string // written to the working directory first
	server   string            // the address by which the page names a broker that it starts
	expected []string          // the text of each "# prints:" comment
	broker   harness.Options
	env      []string // further variables, NAME=value
}

func newScript(p page) (script, error) {
	s := script{files: map[string]string{}}
	for _, b := range p.blocks {
		reason, skip := b.markers["skip"]
		switch {
		case b.markers["file"] != "":
			s.files[b.markers["file"]] = b.code
		case b.markers["append"] != "":
			s.appendToFile(b)
		case b.markers["server"] != "":
			s.server = b.markers["server"]
			// run replaces the address with the one that this command reports, so the command must not contain it.
			s.source += fmt.Sprintf(startServer, strings.ReplaceAll(strings.TrimSpace(b.code), s.server, "127.0.0.1:0"))
		case !slices.Contains([]string{"sh", "bash", "shell"}, b.language), reason != "":
		case skip, needsSkip.MatchString(b.code):
			return s, fmt.Errorf("%s:%d: the example needs a marker <!-- skip: REASON -->", p.path, b.line)
		default:
			s.add(b)
		}
	}
	return s, nil
}

// add appends a block on the lines that it has in the page, so that bash reports the page's line numbers.
func (s *script) add(b block) {
	s.source += strings.Repeat("\n", b.line-strings.Count(s.source, "\n"))
	for line := range strings.Lines(b.code) {
		if m := expectation.FindStringSubmatch(strings.TrimSpace(line)); m != nil {
			line = fmt.Sprintf("echo %s; %s; echo %[1]s\n", separator, m[1])
			s.expected = append(s.expected, m[2])
		}
		s.source += line
	}
}

// appendToFile adds a block to the end of a file at this point of the script, so that a page can let a file grow.
func (s *script) appendToFile(b block) {
	s.source += strings.Repeat("\n", b.line-1-strings.Count(s.source, "\n"))
	s.source += fmt.Sprintf("cat >> %s <<'END_OF_BLOCK'\n%sEND_OF_BLOCK\n", b.markers["append"], b.code)
}

// run executes the script in an empty directory, against a new broker.
func (s *script) run(t *testing.T) error {
	t.Helper()
	broker, dir := harness.Start(t, s.broker), t.TempDir()
	binary, err := harness.Binary()
	if err != nil {
		return err
	}
	for name, text := range s.files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), pageTimeout)
	defer cancel()
	const strict = `set -euo pipefail; trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR; `
	source := strings.ReplaceAll(s.source, documentedAddress, strings.TrimPrefix(broker.URL, "http://"))
	source = strings.ReplaceAll(source, documentedKafkaAddress, broker.Kafka)
	if host, _, ok := strings.Cut(s.server, ":"); ok {
		source = strings.ReplaceAll(source, s.server, host+":${ready##*:}")
	}
	cmd := exec.CommandContext(ctx, "bash", "-c", strict+source)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "WASMILL_SERVER="+broker.URL, "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"),
		"XDG_CONFIG_HOME="+t.TempDir(), "WASMILL_KAFKA=off")
	cmd.Env = append(cmd.Env, s.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	output, err := cmd.CombinedOutput()
	t.Logf("output:\n%s", output)
	if err != nil {
		return err
	}
	parts := strings.Split(string(output), separator)
	if len(parts) != 2*len(s.expected)+1 {
		return fmt.Errorf("%d commands with expected output ran, want %d", len(parts)/2, len(s.expected))
	}
	for i, want := range s.expected {
		if got := parts[2*i+1]; !strings.Contains(got, want) {
			return fmt.Errorf("output %q does not contain %q", got, want)
		}
	}
	return nil
}

func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts brokers and needs bash, curl, jq, kcat and openssl")
	}
}

func TestShellExamples(t *testing.T) {
	skipIfShort(t)
	for _, p := range readPages(t, repository) {
		if p.path == cliReference {
			continue
		}
		s, err := newScript(p)
		if err != nil {
			t.Error(err)
			continue
		}
		if s.source == "" {
			continue
		}
		t.Run(p.path, func(t *testing.T) {
			t.Parallel()
			if err := s.run(t); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestAppendedBlocksReachTheFileInOrder(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const text = "<!-- append: a -->\n```yaml\n$one\n```\n```sh\ntest \"$(cat a)\" = '$one'\n```\n" +
		"<!-- append: a -->\n```yaml\ntwo\n```\n```sh\npaste -s -d, a # prints: $one,two\n```\n"
	s, err := newScript(parsePage("page.md", text))
	if err == nil {
		err = s.run(t)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestBrokenExamplesAreFound(t *testing.T) {
	skipIfShort(t)
	for name, c := range map[string]struct{ markers, code, want string }{
		"failed command":  {"", "wasmill consume missing\ntrue", "exit status"},
		"failed pipeline": {"", "wasmill consume missing | cat", "exit status"},
		"wrong output":    {"", "echo yes\necho no # prints: yes\necho yes", "does not contain"},
		"early exit":      {"", "exit\necho yes # prints: yes", "0 commands"},
		"distant marker":  {"<!-- skip: reason -->\ntext\n", "false", "exit status"},
		"missing reason":  {"<!-- skip -->\n", "true", "needs a marker"},
		"second broker":   {"", "wasmill serve --help", "needs a marker"},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := newScript(parsePage("page.md", c.markers+"```sh\n"+c.code+"\n```\n"))
			if err == nil {
				err = s.run(t)
			}
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error containing %q", err, c.want)
			}
		})
	}
}

// TestRecipesHaveExamples fails for a page among the index's recipes of which TestShellExamples would check no output.
func TestRecipesHaveExamples(t *testing.T) {
	pages := map[string]page{}
	for _, p := range readPages(t, repository) {
		pages[p.path] = p
	}
	_, recipes, _ := strings.Cut(pages["docs/README.md"].prose, "\n## Recipes\n")
	recipes, _, _ = strings.Cut(recipes, "\n## ")
	links := link.FindAllStringSubmatch(recipes, -1)
	if len(links) == 0 {
		t.Fatal("docs/README.md lists no recipes")
	}
	for _, m := range links {
		if s, err := newScript(pages["docs/"+m[1]]); err != nil || len(s.expected) == 0 {
			t.Errorf("the recipe %s runs no command with a '# prints:' comment (error: %v)", m[1], err)
		}
	}
}
