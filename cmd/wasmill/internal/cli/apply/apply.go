package apply

import (
	"bufio"
	"context"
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

// applyFlags are the flags of 'apply'.
type applyFlags struct {
	inputFlags
	prune, allowDataLoss, dryRun, noTrial, printSchema bool
}

func (a commands) applyCommand() *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use:   "apply -f PATH",
		Short: "Make the cluster match YAML manifests",
		Long: `Create and update the topics, schemas, modules, pipelines, views, derivations, queues, links, sinks,
sources, ACLs and quotas that YAML manifests declare. The changes and the tests of the manifests first run
on a temporary broker; after any problem, nothing is changed. A second run changes nothing, and an
interrupted run can be repeated.

Other resources are deleted only with --prune. A change that destroys records, positions or state also
needs a confirmation on the terminal, or --allow-data-loss.`,
		Example: `  wasmill apply -f setup.yaml
  wasmill apply -f setup.yaml --var partitions=4
  wasmill apply -f setup.yaml --prune --dry-run
  wasmill apply --print-schema > manifest.schema.json`,
		Args: cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.printSchema {
				text, err := manifest.JSONSchema(sections())
				if err == nil {
					_, err = a.Out.Write(text)
				}
				return err
			}
			in, err := f.read(cmd, a.In)
			if err != nil {
				return err
			}
			return a.withPlan(cmd, in, f.prune, func(p *plan.Plan) error { return a.apply(cmd.Context(), &f, in, p) })
		},
	}
	f.register(cmd)
	fl := cmd.Flags()
	fl.BoolVar(&f.prune, "prune", false, "delete the resources that the manifests do not declare")
	fl.BoolVar(&f.allowDataLoss, "allow-data-loss", false, "do not ask before changes that destroy records, positions or state")
	fl.BoolVar(&f.dryRun, "dry-run", false, "validate and show the changes, but do not make them")
	fl.BoolVar(&f.noTrial, "no-trial", false, "skip the validation and the tests on a temporary broker")
	fl.BoolVar(&f.printSchema, "print-schema", false, "print the JSON Schema of manifests")
	return cmd
}

func (a commands) apply(ctx context.Context, f *applyFlags, in *input, p *plan.Plan) error {
	warn := a.warner()
	if err := p.CheckAccess(ctx); err != nil {
		return err
	}
	in.problems = append(in.problems, p.Conflicts...)
	if !f.noTrial && (len(trial.Subjects(p)) > 0 || len(p.Changes) > 0 && len(in.tests) > 0) {
		err := trial.WithBroker(ctx, a.Env, func(broker *resource.Cluster) error {
			results, err := in.try(ctx, &trial.Trial{Plan: p, Broker: broker, Warn: warn})
			if err != nil {
				return err
			}
			return testFailure(results, "Nothing was changed.")
		})
		if err != nil && len(in.problems) == 0 {
			return err
		}
	}
	if len(in.problems) > 0 {
		return invalid(in.problems)
	}
	for _, note := range p.Notes {
		warn(note)
	}
	if f.dryRun {
		return a.showPlan(p)
	}
	if err := a.confirm(ctx, f, p); err != nil {
		return err
	}
	return a.execute(ctx, p, warn)
}

// confirm returns nil if the plan destroys no data, or the user accepts that it does.
func (a commands) confirm(ctx context.Context, f *applyFlags, p *plan.Plan) error {
	var losses strings.Builder
	for _, change := range p.Changes {
		for _, loss := range change.Losses {
			fmt.Fprintf(&losses, "\n  %s %s: deletes %s", change.Action, display.Plain(change.String()), loss)
		}
	}
	if losses.Len() == 0 || f.allowDataLoss {
		return nil
	}
	if !env.IsTerminal(a.In) || !env.IsTerminal(a.Err) || slices.Contains(f.paths, "-") {
		return exit.UsageError(errors.New("these changes destroy data:"+losses.String()),
			"Nothing was changed. To confirm, add --allow-data-loss.")
	}
	fmt.Fprintf(a.Err, "These changes destroy data:%s\nType yes to continue: ", &losses)
	answers := make(chan string, 1)
	go func() { // the read cannot be interrupted; it ends with the process
		answer, _ := bufio.NewReader(a.In).ReadString('\n')
		answers <- answer
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case answer := <-answers:
		if strings.TrimSpace(answer) != "yes" {
			return errors.New("not confirmed; nothing was changed")
		}
		return nil
	}
}

func (a commands) execute(ctx context.Context, p *plan.Plan, warn func(string)) error {
	done := []*plan.Change{}
	failure := p.Execute(ctx, warn, func(change *plan.Change) {
		if done = append(done, change); !a.JSON {
			showChange(a.Out, change)
		}
	})
	if failure != nil && len(done) == 0 {
		return failure
	}
	err := a.Output(report{Changes: done, Unchanged: p.Unchanged}, func(w io.Writer) error {
		if failure != nil {
			return nil
		}
		return summarize(w, p, "%d created, %d updated, %d deleted, %d unchanged\n")
	})
	if failure == nil {
		return err
	}
	if ctx.Err() == nil {
		failure = exit.InPart(failure)
	}
	return exit.Hinted(failure, fmt.Sprintf("%d of %d changes were made. Repeat the command to make the others.", len(done), len(p.Changes)))
}
