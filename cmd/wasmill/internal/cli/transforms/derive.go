package transforms

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/rebuilds"
	"github.com/wasmill/wasmill/core/api/health"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) deriveCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "derive",
		Short: "Create, list, show, pause, resume, rebuild, replay and delete derivations",
		Long: `Create, list, show, pause, resume, rebuild, replay and delete derivations. A derivation continuously runs a
topic's records through a pipeline into other topics, each exactly once.`,
		Example: `  wasmill derive create totals --topic orders --output order-totals --stage total@1
  wasmill derive list`,
	})
	var condition conditionFlag
	remove := a.DeleteCommand("derivation", "Stop and delete derivations, keeping their output", "  wasmill derive delete totals", a.Arguments(completion.Derivations),
		func(ctx context.Context, c *client.Client, name string) error {
			return c.DeleteDerivation(ctx, name, condition.conditions()...)
		})
	condition.registerDelete(remove)
	cmd.AddCommand(a.deriveCreate(), a.deriveList(), a.deriveGet(), a.derivePause(true), a.derivePause(false), a.deriveReplay(), remove)
	cmd.AddCommand(a.deriveRebuild(), a.deriveSkip(), a.deriveState())
	return cmd
}

// derivePause is the command that pauses derivations, or the one that resumes them.
func (a commands) derivePause(pause bool) *cobra.Command {
	done := "paused"
	cmd := &cobra.Command{
		Use:   "pause DERIVATION...",
		Short: "Pause derivations",
		Long: `Pause derivations until 'wasmill derive resume'. A paused derivation keeps its position across restarts
and resumes from it.`,
		Example:           "  wasmill derive pause totals",
		Args:              cmdline.Args(1, -1),
		ValidArgsFunction: a.Arguments(completion.Derivations),
	}
	if !pause {
		done, cmd.Use, cmd.Short = "resumed", "resume DERIVATION...", "Resume paused derivations"
		cmd.Long = "Resume derivations that were paused manually, or automatically because a module failed."
		cmd.Example = "  wasmill derive resume totals"
	}
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		return a.Each(cmd.Context(), done, names, func(ctx context.Context, c *client.Client, name string) error {
			_, err := c.AlterDerivation(ctx, name, client.DerivationChange{Paused: &pause})
			return err
		})
	}
	return cmd
}

func (a commands) deriveReplay() *cobra.Command {
	var change client.DerivationChange
	var from string
	cmd := &cobra.Command{
		Use:   "replay DERIVATION",
		Short: "Restart a derivation from a position in its source topic",
		Long: `Restart a derivation from a position in its source topic. This deletes its state, such as totals and open
windows. Its existing output is kept, and the records from that position are processed and written again.

A replay from earliest of a derivation on rows is a rebuild; see 'wasmill derive rebuild'.

A replay is refused if it may not rebuild the state: it starts after the earliest record, or the source is
compacted or has lost records. It is also refused if a stateful derivation, sink or queue would get the output
a second time. To rebuild a chain of derivations, pause them all, purge their outputs, and replay each
from the first to the last. To keep the results, create another derivation with a new output topic.

A position is earliest, latest, an offset, a time (2026-01-31T08:00:00Z, 2026-01-31, in UTC), or a
relative time (-90s, -1h, -7d). A time selects the first record at or after that time.

If 'wasmill apply' has moved a mask upstream, the source topic still has records without it. A replay of
those records is refused unless --allow-mixed is set. So is a replay that could put an old row back into
a compacted topic after rekey.`,
		Example: `  wasmill derive replay alerts --from -2h
  wasmill derive replay totals --from earliest`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Derivations),
		RunE: func(cmd *cobra.Command, given []string) error {
			if from == "" {
				return exit.Usagef(cmd, "specify the start position with --from")
			}
			var err error
			if change.StartFrom, err = cmdline.ParsePlace(from, time.Now()); err != nil {
				return exit.Usagef(cmd, "--from: %w", err)
			}
			return a.WithClient(func(c *client.Client) error {
				d, err := c.AlterDerivation(cmd.Context(), given[0], change)
				if err == nil {
					d, err = rebuilds.Finish(cmd.Context(), c, a.Err, d)
				}
				if err != nil {
					return err
				}
				return a.showDerivation(d, true)
			})
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "start position")
	cmd.Flags().BoolVar(&change.AllowDataLoss, "allow-data-loss", false, "also delete state that the replay may not rebuild")
	cmd.Flags().BoolVar(&change.AllowDuplicates, "allow-duplicates", false, "also repeat output that a stateful derivation, sink or queue has read")
	cmd.Flags().BoolVar(&change.AllowMixed, "allow-mixed", false, "also replay records that could be exposed, or replace newer rows")
	completion.Values(cmd, "from", client.Earliest, client.Latest)
	return cmd
}

func (a commands) deriveList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List derivations and their lag",
		Example: "  wasmill derive list",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				ds, err := c.Derivations(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("derivations", ds), func(w io.Writer) error {
					if len(ds) == 0 {
						a.Say("No derivations yet. Create one with 'wasmill derive create NAME --topic TOPIC --output TOPIC --stage MODULE'.")
						return nil
					}
					t := display.NewTable(table.Row{"derivation", "topic", "output", "stages", "lag", "records", "state"}, 5)
					for _, d := range ds {
						lag, state := derivationState(d)
						t.AppendRow(table.Row{d.Name, strings.Join(d.Sources(), ", "), d.Output, stageNames(d.Stages), display.Count(lag), accountSummary(d.Account), state})
					}
					return display.Render(w, t)
				})
			})
		},
	}
}

func (a commands) deriveGet() *cobra.Command {
	return &cobra.Command{
		Use:               "get DERIVATION",
		Short:             "Show a derivation and its progress",
		Example:           "  wasmill derive get totals",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Derivations),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				d, err := c.Derivation(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return a.showDerivation(d, false)
			})
		},
	}
}

// showDerivation omits the account of a derivation that is starting, unless all its tasks have reported.
func (a commands) showDerivation(d *client.Derivation, starting bool) error {
	account := d.Account
	if starting && account != nil && account.Partial {
		account = nil
	}
	defer printWarnings(a.Err, d.Warnings)
	unescapeConfigs(d.Stages)
	return a.Output(d, func(w io.Writer) error {
		fmt.Fprintf(w, "Derivation    %s\n", d.Name)
		if len(d.Inputs) == 0 {
			fmt.Fprintf(w, "Topic         %s\n", d.Topic)
		}
		for _, in := range d.Inputs {
			fmt.Fprintf(w, "Input         %s\n", strings.TrimSuffix(in.Topic+" by "+display.Plain(in.Key), " by "))
		}
		fmt.Fprintf(w, "Output        %s\nStart from    %s\n", d.Output, d.StartFrom)
		if d.Reads != "" {
			fmt.Fprintf(w, "Reads         %s\n", d.Reads)
		}
		switch {
		case d.IdleTimeoutMS > 0:
			fmt.Fprintf(w, "Idle timeout  %s\n", time.Duration(d.IdleTimeoutMS)*time.Millisecond)
		case d.IdleTimeoutMS == client.IdleTimeoutOff:
			fmt.Fprintln(w, "Idle timeout  off")
		case d.IdleTimeoutMS == client.IdleTimeoutAuto:
			fmt.Fprintln(w, "Idle timeout  auto")
		}
		if r := d.Repartition; r != nil {
			place, by := fmt.Sprintf("before stage %d", r.Stage), ""
			if r.Stage == len(d.Stages) {
				place = "after the last stage"
			}
			if r.By != "" {
				by = " by " + display.Plain(r.By)
			}
			fmt.Fprintf(w, "Repartition   %s%s, into %s, %s pending\n", place, by,
				display.Plural(int64(r.Partitions), "partition"), display.Count(r.Pending))
		}
		if d.Rebuild != nil {
			fmt.Fprintf(w, "Rebuild       %s\n", rebuilds.Describe(d.Rebuild))
		}
		fmt.Fprintf(w, "Version       %d\nState         %s\nUpdated       %s\n\n", d.Version, cmp.Or(pauseState(d), "running"), display.When(d.UpdatedAt))
		if err := a.pipelineTables(w, d.Stages, "", d.Stats, d.Failures); err != nil {
			return err
		}
		if err := accountTable(w, account); err != nil {
			return err
		}
		if err := progressTable(w, d.Progress); err != nil {
			return err
		}
		if d.IdleTimeoutMS < 0 && slices.ContainsFunc(d.Progress, awaitsRecords) {
			fmt.Fprint(w, idleTimeoutAdvice)
		}
		return nil
	})
}

const idleTimeoutAdvice = `
Open windows close when every input has a later record. To let the clock close them while an input is quiet, repeat
'wasmill derive create' with --idle-timeout 30s, or set idle_timeout_ms in the manifest. Delayed records can then be late.
`

// awaitsRecords reports whether a partition has a pending timer, and does not expect the clock to fire it.
func awaitsRecords(p client.DerivationProgress) bool {
	return p.WaitingFor != "" && !strings.Contains(p.WaitingFor, "idle")
}

func progressTable(w io.Writer, progress []client.DerivationProgress) error {
	ofAll := func(p client.DerivationProgress) bool { return p.Partition < 0 }
	var shown []string // each input reports a load error
	for _, p := range progress {
		if ofAll(p) && !slices.Contains(shown, p.Error) {
			shown = append(shown, p.Error)
			fmt.Fprintf(w, "\nError: %s\n", display.Plain(p.Error))
		}
	}
	if progress = slices.DeleteFunc(slices.Clone(progress), ofAll); len(progress) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	timed := slices.ContainsFunc(progress, func(p client.DerivationProgress) bool { return p.StreamTimeMS != 0 || p.WaitingFor != "" })
	header := table.Row{"partition", "next offset", "lag", "state"}
	if timed {
		header = append(header, "stream time", "waiting for")
	}
	t := display.NewTable(header, 1, 2, 3)
	for _, p := range progress {
		row := table.Row{p.Partition, p.NextOffset, display.Count(p.Lag), display.OrOK(p.Error)}
		if p.Topic != "" {
			row[0] = fmt.Sprintf("%s/%d", p.Topic, p.Partition)
		}
		if timed {
			streamTime := "-"
			if p.StreamTimeMS != 0 {
				streamTime = display.When(time.UnixMilli(p.StreamTimeMS))
			}
			row = append(row, streamTime, display.OrDash(p.WaitingFor))
		}
		t.AppendRow(row)
	}
	return display.Render(w, t)
}

// pauseState is empty for a derivation that is not paused.
func pauseState(d *client.Derivation) string {
	switch {
	case !d.Paused:
		return ""
	case d.PauseReason == "":
		return "paused"
	}
	return "paused: " + display.Plain(strings.TrimPrefix(d.PauseReason, "paused: "))
}

// derivationState sums the partitions up.
func derivationState(d client.Derivation) (lag int64, state string) {
	for _, p := range d.Progress {
		lag, state = lag+p.Lag, cmp.Or(p.Error, state)
	}
	if d.Rebuild != nil {
		return lag, "rebuild: " + rebuilds.Describe(d.Rebuild)
	}
	if d.PauseReason != "" {
		return lag, pauseState(&d)
	}
	if state = cmp.Or(state, pauseState(&d), health.FailingStage(d.Failures)); state == "" && d.Account != nil {
		state = display.Plain(d.Account.Problem)
	}
	return lag, display.OrOK(state)
}
