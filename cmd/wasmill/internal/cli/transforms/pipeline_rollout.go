package transforms

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) pipelineTry() *cobra.Command {
	var f stageFlags
	var candidate client.CandidateSpec
	var condition conditionFlag
	cmd := &cobra.Command{
		Use:   "try TOPIC",
		Short: "Test a candidate write pipeline as a shadow or a canary",
		Long: `Test a candidate version of a write pipeline.

Without --percent and --partitions, the candidate is a shadow: it runs on copies of the records and
changes nothing. 'wasmill pipeline get' shows how many records get a different result, with samples. A
shadow does not delay producers; it skips records when it falls behind.

With either flag, the candidate is a canary: it replaces the pipeline for its share of the records.
--percent selects by key, so all records with the same key use the same version.

'wasmill pipeline promote' activates the candidate, and 'wasmill pipeline rollback' removes it. Without
--stage and --file, the command changes the share of the existing candidate.
` + checkHelp + stageHelp,
		Example: `  wasmill pipeline try orders --stage check@3
  wasmill pipeline try orders --percent 10
  wasmill pipeline promote orders`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			var allWrites *bool
			if f.given() {
				in, err := f.readAll(cmd, a.In)
				if err != nil {
					return err
				}
				candidate.Stages, allWrites = in.Stages, in.AllWrites
			}
			return a.WithClient(func(c *client.Client) error {
				spec, version, err := besideActive(cmd, c, given[0], candidate, allWrites)
				if err == nil {
					err = condition.require("the pipeline of topic "+given[0], version)
				}
				if err != nil {
					return err
				}
				p, err := client.PutPipeline(cmd.Context(), c, given[0], spec, condition.conditions()...)
				if err != nil {
					return err
				}
				return a.showPipeline(p)
			})
		},
	}
	f.register(cmd, a.Env)
	condition.registerPut(cmd)
	condition.registerMixed(cmd)
	cmd.Flags().IntVar(&candidate.Percent, "percent", 0, "percentage of records that the candidate processes, selected by key")
	cmd.Flags().Int32SliceVarP(&candidate.Partitions, "partitions", "p", nil, "partitions that the candidate processes, comma-separated")
	return cmd
}

// besideActive returns the topic's pipeline with another candidate, and its version, which is 0 without a pipeline. It
// refuses a candidate's file that would change all_writes, which a candidate cannot do.
func besideActive(
	cmd *cobra.Command, c *client.Client, topic string, candidate client.CandidateSpec, allWrites *bool,
) (client.PipelineSpec, uint64, error) {
	current, err := c.Pipeline(cmd.Context(), topic)
	if client.IsCode(err, errcode.NotFound) {
		current = new(client.Pipeline)
	} else if err != nil {
		return client.PipelineSpec{}, 0, err
	}
	if allWrites != nil && *allWrites != current.AllWrites {
		return client.PipelineSpec{}, 0, exit.Usagef(cmd, "the file sets all_writes to %t, but a candidate uses the setting of the active pipeline; "+
			"remove it from the file, or change it first with 'wasmill pipeline set --all-writes=%[1]t'", *allWrites)
	}
	if len(candidate.Stages) == 0 && current.Candidate != nil {
		candidate.Stages = current.Candidate.Stages
	}
	return client.PipelineSpec{Stages: current.Stages, Candidate: &candidate}, current.Version, nil
}

func (a commands) pipelinePromote() *cobra.Command {
	var condition conditionFlag
	cmd := &cobra.Command{
		Use:               "promote TOPIC",
		Short:             "Activate the candidate of a write pipeline for all records",
		Example:           "  wasmill pipeline promote orders",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				p, err := c.PromotePipeline(cmd.Context(), given[0], condition.conditions()...)
				if err != nil {
					return err
				}
				return a.showPipeline(p)
			})
		},
	}
	condition.registerPut(cmd)
	condition.registerMixed(cmd)
	return cmd
}

func (a commands) pipelineRollback() *cobra.Command {
	var to int32
	var condition conditionFlag
	cmd := &cobra.Command{
		Use:   "rollback TOPIC",
		Short: "Remove a candidate, or restore the previous write pipeline",
		Long: `Remove the candidate of a write pipeline. If there is no candidate, restore the most recently replaced or
deleted stages as a new version; a second rollback undoes this. The last eight versions are kept, but
their modules are not. If a required module was deleted, the pipeline stays unchanged.`,
		Example:           "  wasmill pipeline rollback orders\n  wasmill pipeline rollback orders --to 3",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			if to < 0 {
				return exit.Usagef(cmd, "--to must be a version number of at least 1")
			}
			return a.WithClient(func(c *client.Client) error {
				p, err := c.RollbackPipeline(cmd.Context(), given[0], int(to), condition.conditions()...)
				if err != nil {
					return err
				}
				if p == nil {
					return a.Output(map[string]any{"deleted": given}, func(w io.Writer) error {
						_, err := fmt.Fprintf(w, "topic %s no longer has a write pipeline\n", given[0])
						return err
					})
				}
				return a.showPipeline(p)
			})
		},
	}
	condition.registerVersion(cmd)
	condition.registerMixed(cmd)
	cmd.Flags().Int32Var(&to, "to", 0, "pipeline version to restore (default: the previous version)")
	return cmd
}

// candidateName is such as "redact@3 for 10 %"; empty for none.
func candidateName(c *client.Candidate) string {
	switch {
	case c == nil:
		return ""
	case c.Percent > 0:
		return fmt.Sprintf("%s for %d %%", stageNames(c.Stages), c.Percent)
	case len(c.Partitions) > 0:
		return fmt.Sprintf("%s for partitions %s", stageNames(c.Stages), strings.Trim(fmt.Sprint(c.Partitions), "[]"))
	}
	return stageNames(c.Stages) + " compared"
}

// candidateTables show a candidate with what it did.
func (a commands) candidateTables(w io.Writer, c *client.Candidate) error {
	if c == nil {
		return nil
	}
	fmt.Fprintf(w, "\nCandidate: %s\n\n", candidateName(c))
	if err := a.pipelineTables(w, c.Stages, "", c.Stats, c.Failures); err != nil {
		return err
	}
	found := c.Comparison
	if found == nil {
		return nil
	}
	fmt.Fprintf(w, "\nOf %s records, %s got a different result; %s were skipped.\n", display.Count(found.Compared), display.Count(found.Differing), display.Count(found.Skipped))
	if found.Problem != "" {
		fmt.Fprintf(w, "Last reason for skipping: %s\n", display.EscapeControls(found.Problem))
	}
	if len(found.Samples) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := display.NewTable(table.Row{"partition", "time", "key", "now", "candidate", "differs", "message"}, 1)
	for _, s := range found.Samples {
		key := "-"
		if s.Key != nil {
			key = *s.Key
		}
		t.AppendRow(table.Row{s.Partition, display.When(s.Timestamp), display.Clip(key), s.Active, s.Candidate, strings.Join(s.Differs, ", "), s.Message})
	}
	return display.Render(w, t)
}
