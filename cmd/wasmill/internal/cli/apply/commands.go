// Package apply implements the commands that keep a cluster's set-up in YAML manifests: apply, diff, export and test.
package apply

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/plan"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/trial"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
)

// commands is the receiver of this package's commands.
type commands struct{ *env.Env }

// Commands returns the top-level commands of this package.
func Commands(e *env.Env) []*cobra.Command {
	a := commands{e}
	return []*cobra.Command{a.applyCommand(), a.diffCommand(), a.exportCommand(), a.testCommand()}
}

// sections are the top-level keys of a manifest.
func sections() (all []manifest.Section) {
	for _, kind := range resource.Kinds {
		if kind.Declarable() {
			all = append(all, kind.Section)
		}
	}
	return append(all, trial.Section)
}

// inputFlags select the manifests and their variables.
type inputFlags struct{ paths, variables, variableFiles []string }

func (f *inputFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringArrayVarP(&f.paths, "file", "f", nil, "manifest, directory of manifests, or - for standard input; repeatable")
	cmd.Flags().StringArrayVar(&f.variables, "var", nil, "variable as NAME=VALUE; repeatable")
	cmd.Flags().StringArrayVar(&f.variableFiles, "var-file", nil, "YAML file with variables; repeatable")
}

// input is the loaded manifests.
type input struct {
	entries  []*manifest.Entry
	tests    []*trial.Test
	problems manifest.Problems
	planned  bool
}

// read fails if the manifests cannot be checked any further. Other problems are left in the result.
func (f *inputFlags) read(cmd *cobra.Command, stdin io.Reader) (*input, error) {
	if len(f.paths) == 0 {
		return nil, exit.Usagef(cmd, "specify the manifests with --file")
	}
	variables, err := cmdline.Pairs(cmd, "--var", f.variables)
	if err != nil {
		return nil, err
	}
	m := manifest.Read(manifest.Options{Paths: f.paths, Stdin: stdin, Variables: variables, VariableFiles: f.variableFiles}, sections())
	tests, testProblems := trial.LoadTests(m.Entries)
	in := &input{entries: m.Entries, tests: tests, problems: slices.Concat(m.Problems, testProblems, plan.Load(m.Entries))}
	switch {
	case m.Incomplete:
		return nil, invalid(in.problems)
	case m.Empty && len(in.problems) == 0: // with --prune, a wrong path would delete everything
		return nil, exit.UsageError(fmt.Errorf("%s declares no resources", strings.Join(f.paths, ", ")),
			"In a directory, manifests must end in .yaml or .yml.")
	}
	return in, nil
}

// pruneFlags select the resources to delete.
type pruneFlags struct {
	all      bool
	prefixes []string
}

func (f *pruneFlags) register(cmd *cobra.Command, verb string) {
	cmd.Flags().BoolVar(&f.all, "prune", false, verb+" the resources that the manifests do not declare")
	cmd.Flags().StringArrayVar(&f.prefixes, "prune-prefix", nil, "like --prune, but only for names with this prefix; repeatable")
}

func (f *pruneFlags) pruning(cmd *cobra.Command) (resource.Pruning, error) {
	if slices.Contains(f.prefixes, "") {
		return resource.Pruning{}, exit.Usagef(cmd, "--prune-prefix must not be empty; use --prune for all resources")
	}
	return resource.Pruning{All: f.all && len(f.prefixes) == 0, Prefixes: f.prefixes}, nil
}

// connect runs f with a connection to the cluster. Known problems take precedence over a failure to plan.
func (a commands) connect(cmd *cobra.Command, in *input, f func(*resource.Cluster) error) error {
	err := resource.Connect(cmd.Context(), a.Current(), f)
	if !in.planned && len(in.problems) > 0 {
		return invalid(in.problems)
	}
	return err
}

// plan adds the problems that need a cluster to in.
func (in *input) plan(cmd *cobra.Command, c *resource.Cluster, prune resource.Pruning) (*plan.Plan, error) {
	p, err := plan.New(cmd.Context(), c, in.entries, prune)
	if err != nil {
		return nil, err
	}
	missing, err := trial.CheckTests(cmd.Context(), p, in.tests)
	in.problems, in.planned = slices.Concat(in.problems, p.Problems, missing), err == nil
	return p, err
}

// maxListed limits the lines of an error message.
const maxListed = 100

func listProblems(problems manifest.Problems) string {
	var b strings.Builder
	for _, p := range problems[:min(len(problems), maxListed)] {
		fmt.Fprintf(&b, "\n%s", p)
	}
	if more := len(problems) - maxListed; more > 0 {
		fmt.Fprintf(&b, "\nand %d more", more)
	}
	return b.String()
}

// invalid is the error for faulty manifests.
func invalid(problems manifest.Problems) error {
	problems = problems.Sorted()
	return exit.UsageError(errors.New(display.Plural(int64(len(problems)), "problem")+":"+listProblems(problems)), "Nothing was changed.")
}

// warner returns a function that prints each distinct warning once.
func (a commands) warner() func(string) {
	seen := map[string]bool{}
	return func(text string) {
		if !seen[text] {
			seen[text] = true
			fmt.Fprintln(a.Err, "warning:", display.EscapeControls(text))
		}
	}
}
