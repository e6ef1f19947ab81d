package apply

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/plan"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/trial"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// applyFlags are the flags of 'apply'.
type applyFlags struct {
	inputFlags
	prune                                       pruneFlags
	allowDataLoss, dryRun, noTrial, printSchema bool
	rebuild                                     bool
	allowMixed                                  []string
	drainTimeout, holdTimeout                   time.Duration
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

Each record passes the old flow or the new one: the steps between changed steps catch up, and all of them
are then switched at once. Runs against one cluster take turns.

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
			return a.deploy(cmd, &f)
		},
	}
	f.register(cmd)
	fl := cmd.Flags()
	f.prune.register(cmd, "delete")
	fl.StringArrayVar(&f.allowMixed, "allow-mixed", nil, "switch this step even if its new version gets records of the old flow; repeatable")
	fl.DurationVar(&f.drainTimeout, "drain-timeout", 20*time.Second, "how long a step that must catch up may make no progress")
	fl.DurationVar(&f.holdTimeout, "hold-timeout", 4*time.Second, "how long producers may wait in one attempt to switch")
	fl.BoolVar(&f.allowDataLoss, "allow-data-loss", false, "do not ask before changes that destroy records, positions or state")
	fl.BoolVar(&f.rebuild, "rebuild", false, "also rebuild the derivations on events whose stages change")
	fl.BoolVar(&f.dryRun, "dry-run", false, "validate and show the changes, but do not make them")
	fl.BoolVar(&f.noTrial, "no-trial", false, "skip the validation and the tests on a temporary broker")
	fl.BoolVar(&f.printSchema, "print-schema", false, "print the JSON Schema of manifests")
	return cmd
}

// deploy plans without the lease, so that a run without changes writes nothing. If another run begins meanwhile, it takes
// the lease and plans again.
func (a commands) deploy(cmd *cobra.Command, f *applyFlags) error {
	ctx, warn := cmd.Context(), a.warner()
	prune, err := f.prune.pruning(cmd)
	if err != nil {
		return err
	}
	if f.drainTimeout < time.Millisecond || f.drainTimeout > time.Hour {
		return exit.Usagef(cmd, "--drain-timeout must be from 1ms to 1h")
	}
	if f.holdTimeout < time.Millisecond || f.holdTimeout > time.Minute {
		return exit.Usagef(cmd, "--hold-timeout must be from 1ms to 1m")
	}
	var stdin bytes.Buffer
	in, err := f.read(cmd, io.TeeReader(a.In, &stdin))
	if err != nil {
		return err
	}
	return a.connect(cmd, in, func(c *resource.Cluster) error {
		lease := resource.NewLease(c, warn)
		defer lease.Release(ctx)
		attempt := func(in *input) error {
			p, err := in.plan(cmd, c, prune)
			if err != nil {
				return err
			}
			return a.apply(ctx, f, in, &plan.Execution{Plan: p, Lease: lease, Warn: warn, Progress: a.Err})
		}
		if err := lease.Observe(ctx, !f.dryRun && len(in.problems) == 0); err != nil {
			return err
		}
		if err := attempt(in); !errors.Is(err, resource.ErrOvertaken) {
			return err
		}
		if err := lease.Await(ctx); err != nil {
			return err
		}
		c.Forget()
		again, err := f.read(cmd, &stdin) // planning has changed the entries
		if err != nil {
			return err
		}
		return attempt(again)
	})
}

func (a commands) apply(ctx context.Context, f *applyFlags, in *input, e *plan.Execution) error {
	p, warn := e.Plan, e.Warn
	if err := p.CheckAccess(ctx); err != nil {
		return err
	}
	in.problems = append(in.problems, p.Conflicts...)
	if !f.noTrial && (len(trial.Subjects(p)) > 0 || len(p.Changes) > 0 && len(in.tests) > 0) {
		err := trial.WithBroker(ctx, a.Env, func(broker *resource.Cluster) error {
			results, err := in.try(ctx, &trial.Trial{Plan: p, Broker: broker, Warn: warn, Rebuilds: f.rebuild})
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
	if len(p.Changes) > 0 {
		if err := e.Lease.Take(ctx); err != nil {
			return err
		}
	}
	e.Options = api.DeploymentSwitch{
		AllowMixed: f.allowMixed, AllowDataLoss: f.allowDataLoss, Rebuild: f.rebuild,
		DrainTimeoutMS: f.drainTimeout.Milliseconds(), HoldTimeoutMS: f.holdTimeout.Milliseconds(),
	}
	return a.execute(ctx, e)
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

func (a commands) execute(ctx context.Context, e *plan.Execution) error {
	p, done := e.Plan, []*plan.Change{}
	e.Done = func(change *plan.Change) {
		if done = append(done, change); !a.JSON {
			showChange(a.Out, change)
		}
	}
	failure := e.Run(ctx)
	remedy := blockedRemedy(failure)
	if failure != nil && len(done) == 0 && remedy != "" {
		return exit.Hinted(failure, remedy)
	} else if failure != nil && len(done) == 0 {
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
	remedy = cmp.Or(remedy, "Repeat the command to make the others.")
	return exit.Hinted(failure, fmt.Sprintf("%d of %d changes were made. %s", len(done), len(p.Changes), remedy))
}

// blockedRemedy returns the way out of a switch that is too large or that a step has blocked, or "" for any other error.
func blockedRemedy(err error) string {
	if errors.Is(err, plan.ErrTooLarge) {
		return "The old flow is still running. Apply the changes in several runs, and keep connected steps in the same run."
	}
	var step string
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != errcode.DeploymentBlocked || !e.Field("step", &step) {
		return ""
	}
	return fmt.Sprintf("The old flow is still running. Remove the cause and repeat the command. "+
		"If the new version of %s may get the records of the old flow, add --allow-mixed %[1]s.", step)
}
