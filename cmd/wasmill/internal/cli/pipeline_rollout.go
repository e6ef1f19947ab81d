package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a *app) pipelineTry() *cobra.Command {
	var f stageFlags
	var candidate client.CandidateSpec
	cmd := &cobra.Command{
		Use:   "try TOPIC",
		Short: "Try another version of a write pipeline out: beside it, or on a share of the records",
		Long: `Try another version of a write pipeline out, the candidate.

Without --percent and --partitions it is a shadow: it runs beside the pipeline on copies of the records and
changes nothing, and 'wasmill pipeline get' shows of how many records it makes something else, with samples.
It costs producers nothing; what it cannot keep up with is skipped.

With them it is a canary: its share of the records goes through it in place of the pipeline. --percent
chooses by key, so that all records of a key go through one version.

'wasmill pipeline promote' puts it in force, 'wasmill pipeline rollback' takes it away. Without --stage and
--file the candidate that there is gets another share.
` + stageHelp,
		Example: `  wasmill pipeline try orders --stage redact@3
  wasmill pipeline try orders --percent 10
  wasmill pipeline promote orders`,
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			if f.given() {
				in, err := f.read(cmd, a.In)
				if err != nil {
					return err
				}
				candidate.Stages = in.Stages
			}
			return a.withClient(func(c *client.Client) error {
				p, err := c.TryPipeline(cmd.Context(), given[0], candidate)
				if err != nil {
					return err
				}
				return a.showPipeline(p)
			})
		},
	}
	f.register(cmd, a)
	cmd.Flags().IntVar(&candidate.Percent, "percent", 0, "how many percent of the records go through it, by key")
	cmd.Flags().Int32SliceVarP(&candidate.Partitions, "partitions", "p", nil, "partitions whose records go through it, comma-separated")
	return cmd
}

func (a *app) pipelinePromote() *cobra.Command {
	var condition conditionFlag
	cmd := &cobra.Command{
		Use:               "promote TOPIC",
		Short:             "Put the candidate of a write pipeline in force for all records",
		Example:           "  wasmill pipeline promote orders",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.withClient(func(c *client.Client) error {
				p, err := c.PromotePipeline(cmd.Context(), given[0], condition.conditions()...)
				if err != nil {
					return err
				}
				return a.showPipeline(p)
			})
		},
	}
	condition.registerPut(cmd)
	return cmd
}

func (a *app) pipelineRollback() *cobra.Command {
	var to int32
	var condition conditionFlag
	cmd := &cobra.Command{
		Use:   "rollback TOPIC",
		Short: "Take a candidate away, or put the write pipeline that was replaced last in force again",
		Long: `Take the candidate of a write pipeline away. Without one, put the stages that were replaced or deleted
last in force again, as a new version; another rollback undoes it. The last eight versions are kept, but not
their modules: when one was deleted, the pipeline stays as it is.`,
		Example:           "  wasmill pipeline rollback orders\n  wasmill pipeline rollback orders --to 3",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			if to < 0 {
				return usage(cmd, "--to is a version, from 1 on")
			}
			return a.withClient(func(c *client.Client) error {
				p, err := c.RollbackPipeline(cmd.Context(), given[0], int(to), condition.conditions()...)
				if err != nil {
					return err
				}
				if p == nil {
					return a.output(map[string]any{"deleted": given}, func(w io.Writer) error {
						_, err := fmt.Fprintf(w, "topic %s has no write pipeline any more\n", given[0])
						return err
					})
				}
				return a.showPipeline(p)
			})
		},
	}
	condition.registerPut(cmd)
	cmd.Flags().Int32Var(&to, "to", 0, "version of the pipeline (default: what was before)")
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
func (a *app) candidateTables(w io.Writer, c *client.Candidate) error {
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
	fmt.Fprintf(w, "\nOf %s records it made something else of %s; %s were skipped.\n", count(found.Compared), count(found.Differing), count(found.Skipped))
	if found.Problem != "" {
		fmt.Fprintf(w, "The last were skipped because of this: %s\n", escapeControls(found.Problem))
	}
	if len(found.Samples) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := a.newTable(table.Row{"partition", "time", "key", "now", "candidate", "differs", "message"}, 1)
	for _, s := range found.Samples {
		key := "-"
		if s.Key != nil {
			key = *s.Key
		}
		t.AppendRow(table.Row{s.Partition, when(s.Timestamp), clip(key), s.Active, s.Candidate, strings.Join(s.Differs, ", "), s.Message})
	}
	return render(w, t)
}
