package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a *app) pipelineCommand() *cobra.Command {
	cmd := asGroup(&cobra.Command{
		Use:   "pipeline",
		Short: "Set, test, try, promote, roll back, list, show and delete write pipelines of topics",
		Long: `Set, try, promote, roll back, list, show and delete write pipelines. A write pipeline is the list of
modules that process the records that clients produce to a topic. Each record is processed by one
version. Records that other pipelines and derivations write to the topic bypass its pipeline, unless
the pipeline is set with --all-writes.`,
		Example: `  wasmill pipeline set orders --stage check@3 --stage redact@2,on_error=skip
  wasmill pipeline list
  wasmill pipeline get orders`,
	})
	var condition conditionFlag
	remove := a.deleteCommand("topic", "Delete the write pipelines of topics", "  wasmill pipeline delete orders", a.arguments(topics),
		func(ctx context.Context, c *client.Client, name string) error {
			return pipelineHint(name, c.DeletePipeline(ctx, name, condition.conditions()...))
		})
	condition.registerDelete(remove)
	cmd.AddCommand(a.pipelineSet(), a.pipelineTry(), a.pipelinePromote(), a.pipelineRollback(), a.pipelineList(), a.pipelineGet(), remove)
	cmd.AddCommand(pipelineTest(a))
	return cmd
}

func (a *app) pipelineSet() *cobra.Command {
	var f stageFlags
	var condition conditionFlag
	var allWrites bool
	cmd := &cobra.Command{
		Use:   "set TOPIC",
		Short: "Replace the write pipeline of a topic",
		Long: `Replace the write pipeline of a topic.

Routed, derived and dead-lettered records from other topics bypass the pipeline, unless it has
--all-writes. Later changes keep that setting; --all-writes=false removes it.
` + stageHelp,
		Example: `  wasmill pipeline set orders --stage check@3
  wasmill pipeline set orders --stage 'redact@2,on_error=dead_letter,dead_letter_topic=bad,config={"fields":["email"]}'
  wasmill pipeline set customers --stage pii --all-writes
  wasmill pipeline set orders --file pipeline.yaml --if-version 3`,
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			in, err := f.readAll(cmd, a.In)
			if err != nil {
				return err
			}
			spec := client.PipelineSpec{Stages: in.Stages, AllWrites: in.AllWrites}
			if cmd.Flags().Changed("all-writes") {
				spec.AllWrites = &allWrites
			}
			return a.withClient(func(c *client.Client) error {
				p, err := client.PutPipeline(cmd.Context(), c, given[0], spec, condition.conditions()...)
				if err != nil {
					return err
				}
				return a.showPipeline(p)
			})
		},
	}
	f.register(cmd, a)
	cmd.Flags().BoolVar(&allWrites, "all-writes", false, "also apply the pipeline to routed, derived and dead-lettered records")
	condition.registerPut(cmd)
	return cmd
}

func (a *app) pipelineList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the write pipelines of all topics",
		Example: "  wasmill pipeline list",
		Args:    args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(func(c *client.Client) error {
				all, err := pipelines(cmd.Context(), c)
				if err != nil {
					return err
				}
				return a.output(listOf("pipelines", all), func(w io.Writer) error {
					if len(all) == 0 {
						a.say("No pipelines yet. Set one with 'wasmill pipeline set TOPIC --stage MODULE'.")
						return nil
					}
					t := a.newTable(table.Row{"topic", "version", "stages", "candidate", "updated"}, 2)
					for _, p := range all {
						t.AppendRow(table.Row{p.Topic, p.Version, orDash(stageNames(p.Stages)), orDash(candidateName(p.Candidate)), when(p.UpdatedAt)})
					}
					return render(w, t)
				})
			})
		},
	}
}

// pipelines are the write pipelines of all topics that have one.
func pipelines(ctx context.Context, c *client.Client) ([]client.Pipeline, error) {
	topics, err := c.Topics(ctx)
	if err != nil {
		return nil, err
	}
	var all []client.Pipeline
	for _, t := range topics {
		if t.PipelineVersion == 0 {
			continue
		}
		p, err := c.Pipeline(ctx, t.Name)
		switch refusal, _ := errors.AsType[*client.Error](err); {
		case refusal != nil && refusal.Status == http.StatusForbidden:
			continue // the principal may see the topic but not its pipeline
		case client.IsCode(err, errcode.NotFound), client.IsCode(err, errcode.UnknownTopicOrPartition):
			continue // it was deleted meanwhile
		case err != nil:
			return nil, err
		}
		all = append(all, *p)
	}
	return all, nil
}

func (a *app) pipelineGet() *cobra.Command {
	return &cobra.Command{
		Use:               "get TOPIC",
		Short:             "Show the write pipeline of a topic",
		Example:           "  wasmill pipeline get orders\n  wasmill pipeline get orders --json > pipeline.json",
		Args:              args(1, 1),
		ValidArgsFunction: a.arguments(topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.withClient(func(c *client.Client) error {
				p, err := c.Pipeline(cmd.Context(), given[0])
				if err != nil {
					return pipelineHint(given[0], err)
				}
				return a.showPipeline(p)
			})
		},
	}
}

func (a *app) showPipeline(p *client.Pipeline) error {
	defer printWarnings(a.Err, p.Warnings)
	return a.output(p, func(w io.Writer) error {
		fmt.Fprintf(w, "Topic    %s\nVersion  %d\nUpdated  %s\n", p.Topic, p.Version, when(p.UpdatedAt))
		if p.AllWrites {
			fmt.Fprintln(w, "Applies  to all writes")
		}
		fmt.Fprintln(w)
		if len(p.Stages) == 0 {
			fmt.Fprintln(w, "Records pass unchanged, except for the candidate's share.")
		} else if err := a.pipelineTables(w, p.Stages, p.Error, p.Stats, p.Failures); err != nil {
			return err
		}
		return a.candidateTables(w, p.Candidate)
	})
}

// printWarnings prints the broker's warnings about a pipeline or derivation, with the flag in place of the API's field.
func printWarnings(w io.Writer, warnings []string) {
	for _, text := range warnings {
		fmt.Fprintln(w, "warning:", escapeControls(strings.ReplaceAll(text, "set all_writes ", "set --all-writes ")))
	}
}
