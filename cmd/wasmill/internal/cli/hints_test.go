package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
)

// TestNextCommandsExist looks up every command that a hint names.
func TestNextCommandsExist(t *testing.T) {
	quoted := regexp.MustCompile(`'wasmill ([^']*)'`)
	for code, text := range exit.NextCommands {
		for _, m := range quoted.FindAllStringSubmatch(text, -1) {
			found, rest, err := Root("test", &cobra.Command{Use: "serve", Args: cobra.NoArgs, Run: func(*cobra.Command, []string) {}}).Find(strings.Fields(m[1]))
			if err != nil || !found.Runnable() {
				t.Errorf("%s: %s: %v", code, m[0], err)
				continue
			}
			if err := found.Args(found, rest); err != nil {
				t.Errorf("%s: %s: %v", code, m[0], err)
			}
		}
	}
}

// TestHintsForDerivations checks that a refused derivation gets advice that applies to it.
func TestHintsForDerivations(t *testing.T) {
	name := topic(t)
	view, output := name+"-view", name+"-output"
	must(t, "", "topic", "create", output)
	must(t, "", "view", "create", view, "--topic", name, "--stage", "pass")
	for flags, want := range map[string][]string{
		"--topic " + view + " --stage pass --output " + output: {"cannot be used here", "the stages to repeat in a derivation"},
		"--topic " + name + " --stage join --output " + output: {"two inputs", "'wasmill test'"},
		"--input " + name + " --stage pass":                    {"--topic or --input, and the output with --output"},
	} {
		r := at(t, server, "", append([]string{"derive", "create", name}, strings.Fields(flags)...)...)
		for _, text := range want {
			if !strings.Contains(r.err, text) {
				t.Errorf("%s: no %q in %q", flags, text, r.err)
			}
		}
	}
	must(t, "", "view", "delete", view)
	must(t, "", "module", "delete", "pass")
	must(t, "", "module", "delete", "join")
	must(t, "", "topic", "delete", output)
	must(t, "", "topic", "delete", name)
}
