package transforms

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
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

func (a commands) pipelineCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "pipeline",
		Short: "Set, test, try, promote, roll back, list, show and delete write pipelines of topics",
		Long: `Set, try, promote, roll back, list, show and delete write pipelines. A write pipeline is the list of
modules that process the records that are written to a topic. Each record is processed by one version.`,
		Example: `  wasmill pipeline set orders --stage check@3,on_error=skip --stage pii
  wasmill pipeline list
  wasmill pipeline get orders`,
	})
	var condition conditionFlag
	remove := a.DeleteCommand("topic", "Delete the write pipelines of topics", "  wasmill pipeline delete orders", a.Arguments(completion.Topics),
		func(ctx context.Context, c *client.Client, name string) error {
			return exit.PipelineHint(name, c.DeletePipeline(ctx, name, condition.conditions()...))
		})
	condition.registerDelete(remove)
	condition.registerMixed(remove)
	cmd.AddCommand(a.pipelineSet(), a.pipelineTry(), a.pipelinePromote(), a.pipelineRollback(), a.pipelineList(), a.pipelineGet(), remove)
	cmd.AddCommand(a.pipelineTest(),
		a.acknowledge("write pipeline", "TOPIC", "pipeline acknowledge orders", completion.Topics, client.Discards.AcknowledgePipeline))
	return cmd
}

// checkHelp is the part of help that describes the broker's check of new stages.
const checkHelp = `
The broker compares the stages with the topics' schemas and tries them on recent records. It refuses a
mask with a wrong path. Other findings are warnings; with --strict, they also make the command fail.
`

func (a commands) pipelineSet() *cobra.Command {
	var f stageFlags
	var condition conditionFlag
	var allWrites bool
	cmd := &cobra.Command{
		Use:   "set TOPIC",
		Short: "Replace the write pipeline of a topic",
		Long: `Replace the write pipeline of a topic.

The pipeline applies to all writers. With --all-writes=false, the records of derivations and of other
pipelines bypass it. Later changes keep that setting.
` + checkHelp + stageHelp,
		Example: `  wasmill pipeline set orders --stage check@3
  wasmill pipeline set orders --stage 'redact@2,on_error=dead_letter,dead_letter_topic=bad,config={"mask":["email"]}'
  wasmill pipeline set customers --stage pii --strict
  wasmill pipeline set orders --file pipeline.yaml --if-version 3`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			in, err := f.readAll(cmd, a.In)
			if err != nil {
				return err
			}
			spec := client.PipelineSpec{Stages: in.Stages, AllWrites: in.AllWrites}
			if cmd.Flags().Changed("all-writes") {
				spec.AllWrites = &allWrites
			}
			return a.WithClient(func(c *client.Client) error {
				p, err := client.PutPipeline(cmd.Context(), c, given[0], spec, condition.conditions()...)
				if err != nil {
					return err
				}
				return a.showPipeline(p)
			})
		},
	}
	f.register(cmd, a.Env)
	cmd.Flags().BoolVar(&allWrites, "all-writes", false, "apply the pipeline to routed, derived and dead-lettered records (default: true for a new pipeline)")
	condition.registerPut(cmd)
	condition.registerMixed(cmd)
	return cmd
}

func (a commands) pipelineList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the write pipelines of all topics",
		Example: "  wasmill pipeline list",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				all, err := Pipelines(cmd.Context(), c)
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("pipelines", all), func(w io.Writer) error {
					if len(all) == 0 {
						a.Say("No pipelines yet. Set one with 'wasmill pipeline set TOPIC --stage MODULE'.")
						return nil
					}
					t := display.NewTable(table.Row{"topic", "version", "stages", "candidate", "updated", "records"}, 2)
					for _, p := range all {
						t.AppendRow(table.Row{
							p.Topic, p.Version, display.OrDash(stageNames(p.Stages)), display.OrDash(candidateName(p.Candidate)),
							display.When(p.UpdatedAt), accountSummary(p.Account),
						})
					}
					return display.Render(w, t)
				})
			})
		},
	}
}

// Pipelines are the write pipelines of all topics that have one.
func Pipelines(ctx context.Context, c *client.Client) ([]client.Pipeline, error) {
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

func (a commands) pipelineGet() *cobra.Command {
	return &cobra.Command{
		Use:               "get TOPIC",
		Short:             "Show the write pipeline of a topic",
		Example:           "  wasmill pipeline get orders\n  wasmill pipeline get orders --json > pipeline.json",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				p, err := c.Pipeline(cmd.Context(), given[0])
				if err != nil {
					return exit.PipelineHint(given[0], err)
				}
				return a.showPipeline(p)
			})
		},
	}
}

func (a commands) showPipeline(p *client.Pipeline) error {
	defer printWarnings(a.Err, p.Warnings)
	unescapeConfigs(p.Stages)
	if p.Candidate != nil {
		unescapeConfigs(p.Candidate.Stages)
	}
	return a.Output(p, func(w io.Writer) error {
		fmt.Fprintf(w, "Topic    %s\nVersion  %d\nUpdated  %s\n", p.Topic, p.Version, display.When(p.UpdatedAt))
		if !p.AllWrites {
			fmt.Fprintln(w, "Bypassed by derivations and other pipelines")
		}
		fmt.Fprintln(w)
		if len(p.Stages) == 0 {
			fmt.Fprintln(w, "Records pass unchanged, except for the candidate's share.")
		} else if err := a.pipelineTables(w, p.Stages, p.Error, p.Stats, p.Failures); err != nil {
			return err
		}
		if err := accountTable(w, p.Account); err != nil {
			return err
		}
		return a.candidateTables(w, p.Candidate)
	})
}

// printWarnings prints the broker's warnings about a pipeline or derivation, with the flag in place of the API's field.
func printWarnings(w io.Writer, warnings []string) {
	for _, text := range warnings {
		fmt.Fprintln(w, "warning:", display.EscapeControls(strings.ReplaceAll(text, "set all_writes ", "set --all-writes ")))
	}
}
