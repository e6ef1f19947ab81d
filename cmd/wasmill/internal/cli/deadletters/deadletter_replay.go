package deadletters

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) deadLetterReplay() *cobra.Command {
	var request client.Replay
	var given []string
	var fromStage int
	cmd := &cobra.Command{
		Use:   "replay TOPIC --to DESTINATION",
		Short: "Resume dead letters at the stage that failed",
		Long: `Resume dead letters at the stage that failed, in the destination's current pipeline or in the derivation
that wrote them. A dead letter is rejected if the stages before that one have changed; choose the stage
with --from-stage.

Only dead letters that exist at the start are replayed. They stay in TOPIC and are marked as replayed, so
a second replay to the same destination leaves them out unless --again is set. A replay that stops early
prints the flags that resume it.

A dead letter of a derivation resumes in that derivation alone, and is rejected at or before a stateful
stage. Replaying that of a queue or sink to its source adds a copy that every consumer reads. The exit
code is 6 if any record is rejected or dead-lettered again.`,
		Example: `  wasmill dead-letter replay orders-dead --to orders
  wasmill dead-letter replay mails-failed --source mails --to mails-retry --range 0:12-40`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, names []string) error {
			if request.Destination == "" {
				return exit.Usagef(cmd, "--to is required; \"wasmill dead-letter list\" shows the source topics")
			}
			if cmd.Flags().Changed("from-stage") {
				if request.FromStage = &fromStage; fromStage < 0 {
					return exit.Usagef(cmd, "--from-stage must not be negative")
				}
			}
			request.ID = cmp.Or(request.ID, rand.Text())
			return a.WithClient(func(c *client.Client) error {
				ranges, err := selectRanges(cmd, c, names[0], given)
				if err != nil {
					return err
				}
				r := &replay{topic: names[0], request: request, remaining: ranges}
				return r.runAndReport(cmd.Context(), a.Env, c)
			})
		},
	}
	fl := cmd.Flags()
	fl.StringVar(&request.Destination, "to", "", "destination topic, or sink:NAME for the sink that wrote the dead letters")
	fl.StringVar(&request.Source, "source", "", "replay the dead letters of this source topic, or * for all (default: the destination)")
	fl.StringVar(&request.ID, "id", "", "id of a replay to resume (default: a new one)")
	fl.IntVar(&fromStage, "from-stage", 0, "first stage to run, counted from 0 (default: the stage that failed)")
	fl.BoolVar(&request.Again, "again", false, "also replay dead letters that were replayed or derived again before")
	fl.StringSliceVar(&given, "range", nil, rangeHelp)
	return cmd
}

// replay is the progress of dead-letter replay.
type replay struct {
	topic     string
	request   client.Replay
	remaining []offsetRange
	report    ReplayReport
}

type ReplayReport struct {
	ID        string                    `json:"id"`
	Counts    map[api.ReplayOutcome]int `json:"counts"`
	Results   []replayedLetter          `json:"results"`
	Remaining string                    `json:"remaining,omitempty"` // the --range that resumes the replay
}

type replayedLetter struct {
	Partition int32 `json:"partition"`
	client.ReplayedLetter
}

func (r *replay) runAndReport(ctx context.Context, a *env.Env, c *client.Client) error {
	r.report = ReplayReport{ID: r.request.ID, Counts: map[api.ReplayOutcome]int{}, Results: []replayedLetter{}}
	if len(r.remaining) > 0 {
		a.Say("Replaying with %s", r.resumeFlags()) // in case this process is killed
	}
	failure := r.run(ctx, c)
	r.report.Remaining = r.remainingRanges()
	if err := a.Output(r.report, func(w io.Writer) error { return r.report.show(a, w) }); err != nil {
		return err
	}
	counts, total := r.report.Counts, len(r.report.Results)
	if counts[api.ReplayDuplicate] > 0 && !r.request.Again {
		a.Say("Duplicates were replayed before and not written now. Use --again to write them a second time.")
	}
	switch failed := counts[api.ReplayRejected] + counts[api.ReplayDeadLettered]; {
	case total == 0 && (exit.Code(failure) == exit.Refused || exit.Code(failure) == exit.NotFound):
		return failure
	case failure != nil && total == 0: // a request may still have been executed
		return fmt.Errorf("%w; to retry without duplicates, add %s", failure, r.resumeFlags())
	case failure != nil:
		return exit.InPart(fmt.Errorf("%w; to resume, repeat the command with %s", failure, r.resumeFlags()))
	case failed > 0:
		return fmt.Errorf("%w or dead-lettered again: %d of %d", exit.ErrRejected, failed, total)
	case total > 0 && counts[api.ReplaySkipped] == total && strings.HasPrefix(r.request.Destination, "sink:"):
		return fmt.Errorf("no dead letter is from %s; \"wasmill dead-letter list\" shows their sinks", r.request.Destination)
	case total > 0 && counts[api.ReplaySkipped] == total:
		return fmt.Errorf("no dead letter has the source %q; set --source", cmp.Or(r.request.Source, r.request.Destination))
	}
	return nil
}

func (r *replay) run(ctx context.Context, c *client.Client) error {
	for len(r.remaining) > 0 {
		next := &r.remaining[0]
		r.request.Offset, r.request.EndOffset = next.start, next.end
		result, err := client.ReplayDeadLetters(ctx, c, r.topic, next.partition, r.request)
		if err != nil {
			return err
		}
		for _, letter := range result.Results {
			r.report.Counts[letter.Outcome]++
			r.report.Results = append(r.report.Results, replayedLetter{next.partition, letter})
		}
		// After result.Error, the next request starts at the failed record, and the client retries it or returns the error.
		if result.NextOffset <= next.start {
			return fmt.Errorf("offset %d of partition %d is not readable yet", next.start, next.partition)
		}
		if next.start = result.NextOffset; next.start >= next.end {
			r.remaining = r.remaining[1:]
		}
	}
	return nil
}

func (r *replay) remainingRanges() string {
	ranges := make([]string, len(r.remaining))
	for i, each := range r.remaining {
		ranges[i] = each.String()
	}
	return strings.Join(ranges, ",")
}

func (r *replay) resumeFlags() string {
	return fmt.Sprintf("--id %s --range %s", r.request.ID, r.remainingRanges())
}

// show lists the dead letters that failed again, and counts all outcomes.
func (r ReplayReport) show(a *env.Env, w io.Writer) error {
	t := display.NewTable(table.Row{"position", "outcome", "detail"})
	for _, l := range r.Results {
		if l.Outcome != api.ReplayRejected && l.Outcome != api.ReplayDeadLettered {
			continue
		}
		detail := l.Message
		for _, to := range l.Written {
			detail += fmt.Sprintf(" %s %d:%d", to.Topic, to.Partition, to.Offset)
		}
		t.AppendRow(table.Row{fmt.Sprintf("%d:%d", l.Partition, l.Offset), l.Outcome, cell(detail, 320)})
	}
	if t.Length() > 0 {
		if err := display.Render(w, t); err != nil {
			return err
		}
	}
	var counts []string
	for _, outcome := range slices.Sorted(maps.Keys(r.Counts)) {
		counts = append(counts, fmt.Sprintf("%s %s", display.Count(r.Counts[outcome]), outcome))
	}
	if len(counts) == 0 && r.Remaining != "" {
		return nil
	}
	_, err := fmt.Fprintln(w, cmp.Or(strings.Join(counts, ", "), "No dead letters."))
	return err
}
