package deadletters

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

const rangeHelp = "only these offsets, as PARTITION:OFFSET or PARTITION:FIRST-LAST, comma-separated (default: all)"

func (a commands) deadLetterCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:     "dead-letter",
		Short:   "Inspect and replay dead letters",
		Long:    "Inspect and replay the dead letters of write pipelines, derivations and work queues.",
		Example: "  wasmill dead-letter list orders-dead\n  wasmill dead-letter replay orders-dead --to orders",
	})
	cmd.AddCommand(a.deadLetterList(), a.deadLetterReplay())
	return cmd
}

// offsetRange is the offsets of a partition from start to end, exclusive.
type offsetRange struct {
	partition  int32
	start, end int64
}

func (r offsetRange) String() string { return fmt.Sprintf("%d:%d-%d", r.partition, r.start, r.end-1) }

var rangeSyntax = regexp.MustCompile(`^(\d+):(\d+)(?:-(\d+))?$`)

func parseRange(s string) (r offsetRange, ok bool) {
	m := rangeSyntax.FindStringSubmatch(s)
	if m == nil {
		return r, false
	}
	if m[3] == "" {
		m[3] = m[2]
	}
	partition, err1 := strconv.ParseInt(m[1], 10, 32)
	first, err2 := strconv.ParseInt(m[2], 10, 64)
	last, err3 := strconv.ParseInt(m[3], 10, 64)
	ok = err1 == nil && err2 == nil && err3 == nil && first <= last && last < math.MaxInt64
	return offsetRange{int32(partition), first, last + 1}, ok
}

// selectRanges parses --range. Without it, the ranges are the records that the topic has now.
func selectRanges(cmd *cobra.Command, c *client.Client, topic string, given []string) (ranges []offsetRange, _ error) {
	for _, s := range given {
		r, ok := parseRange(s)
		if !ok {
			return nil, exit.Usagef(cmd, "--range %q: use PARTITION:OFFSET or PARTITION:FIRST-LAST", s)
		}
		ranges = append(ranges, r)
	}
	if len(given) > 0 {
		return ranges, nil
	}
	if cmd.Flags().Changed("range") {
		return nil, exit.Usagef(cmd, "--range is empty; omit it to select all offsets")
	}
	t, err := c.Topic(cmd.Context(), topic)
	if err != nil {
		return nil, err
	}
	for _, p := range t.State {
		if p.Error != "" && p.State != api.PartitionFailed { // its offsets are unknown
			return nil, fmt.Errorf("partition %d of %s is %s: %s", p.Partition, topic, p.State, p.Error)
		}
		if p.LogStartOffset < p.HighWatermark {
			ranges = append(ranges, offsetRange{p.Partition, p.LogStartOffset, p.HighWatermark})
		}
	}
	return ranges, nil
}

// deadLetterListing is the output of dead-letter list.
type deadLetterListing struct {
	DeadLetters []client.DeadLetter `json:"dead_letters"`
	More        bool                `json:"more"` // --limit ended the list
	// Unread has the ends of ranges that are beyond the readable end of their partition.
	Unread []string `json:"unread,omitempty"`
}

func (a commands) deadLetterList() *cobra.Command {
	var given []string
	var limit int
	cmd := &cobra.Command{
		Use:               "list TOPIC",
		Short:             "List dead letters with their causes",
		Long:              "List dead letters with their causes and replays. With --json, the output has whole keys, values and headers.",
		Example:           "  wasmill dead-letter list orders-dead\n  wasmill dead-letter list orders-dead --range 0:12 --json",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE: func(cmd *cobra.Command, names []string) error {
			if limit < 1 {
				return exit.Usagef(cmd, "--limit must be at least 1")
			}
			return a.WithClient(func(c *client.Client) error {
				ranges, err := selectRanges(cmd, c, names[0], given)
				if err != nil {
					return err
				}
				list, err := readDeadLetters(cmd.Context(), c, names[0], ranges, limit)
				if err != nil {
					return err
				}
				return a.Output(list, func(w io.Writer) error { return a.showDeadLetters(w, names[0], list) })
			})
		},
	}
	cmd.Flags().StringSliceVar(&given, "range", nil, rangeHelp)
	cmd.Flags().IntVarP(&limit, "limit", "n", 100, "maximum dead letters")
	return cmd
}

func readDeadLetters(
	ctx context.Context, c *client.Client, topic string, ranges []offsetRange, limit int,
) (deadLetterListing, error) {
	list := deadLetterListing{DeadLetters: []client.DeadLetter{}}
	for _, r := range ranges {
		for r.start < r.end {
			page, err := client.ListDeadLetters(ctx, c, topic, r.partition, r.start)
			if err != nil {
				return list, err
			}
			for _, letter := range page.DeadLetters {
				if letter.Offset >= r.end {
					break
				}
				if list.More = len(list.DeadLetters) == limit; list.More {
					return list, nil
				}
				list.DeadLetters = append(list.DeadLetters, letter)
			}
			if page.NextOffset == r.start {
				list.Unread = append(list.Unread, r.String())
				break
			}
			r.start = page.NextOffset
		}
	}
	return list, nil
}

func (a commands) showDeadLetters(w io.Writer, topic string, list deadLetterListing) error {
	if len(list.Unread) > 0 {
		a.Say("These offsets are not readable yet: %s.", strings.Join(list.Unread, ","))
	}
	if len(list.DeadLetters) == 0 {
		a.Say("No dead letters in %s. If it is a source topic, name its dead-letter topic instead.", topic)
		return nil
	}
	t := display.NewTable(table.Row{"position", "source", "failed in", "cause", "replayed to", "key", "value"})
	for _, l := range list.DeadLetters {
		source, origin, cause := describeCause(l.Cause)
		t.AppendRow(table.Row{
			fmt.Sprintf("%d:%d", l.Partition, l.Offset), cell(source, 255), cell(origin, 80), cell(cause, 80),
			cmp.Or(strings.Join(l.ReplayedTo, ","), "-"), bytesCell(l.Key, l.KeyBase64), bytesCell(l.Value, l.ValueBase64),
		})
	}
	if list.More {
		defer a.Say("There are more dead letters; use --limit or --range.")
	}
	return display.Render(w, t)
}

func describeCause(c *client.DeadLetterCause) (source, origin, cause string) {
	switch {
	case c == nil:
		return "-", "-", "not a dead letter"
	case c.Kind == api.DeadLetterOfQueue && c.Message != "":
		return c.Topic, "queue " + c.Queue, c.Message
	case c.Kind == api.DeadLetterOfQueue && strings.HasPrefix(c.Queue, "share:"):
		return c.Topic, "queue " + c.Queue, fmt.Sprintf("rejected or never accepted (deliveries: %d)", c.Deliveries)
	case c.Kind == api.DeadLetterOfQueue:
		return c.Topic, "queue " + c.Queue, fmt.Sprintf("not acknowledged (deliveries: %d)", c.Deliveries)
	case c.Kind == api.DeadLetterOfSink:
		return c.Topic, "sink " + c.Sink, c.Message
	}
	return c.Topic, fmt.Sprintf("%s %s stage %d (%s)", c.Kind, c.Derivation, c.Stage, c.Module), c.Message
}

// cell shortens untrusted text and keeps it on one line.
func cell(s string, width int) string {
	return text.Snip(strings.Join(strings.Fields(display.EscapeControls(s[:min(len(s), 4*width+4)])), " "), width, "...")
}

func bytesCell(utf8 *string, binary []byte) string {
	switch {
	case utf8 != nil:
		return cell(*utf8, 40)
	case binary != nil:
		return "(binary, " + display.Size(int64(len(binary))) + ")"
	}
	return "(null)"
}
