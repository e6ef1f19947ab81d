package records

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/topicread"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// consumeFlags are the flags of consume.
type consumeFlags struct {
	selection
	follow   bool
	tail     int
	view     string
	group    string
	where    string
	most     int64
	format   string
	untilEnd bool
	progress bool
}

func (a commands) consumeCommand() *cobra.Command {
	var f consumeFlags
	cmd := &cobra.Command{
		Use:   "consume TOPIC|VIEW",
		Short: "Read records of a topic or a view",
		Long: `Read records from all partitions of a topic or a view, in offset order within each partition.

Without --follow, the command stops at the end offsets that the log had when the command started. With
--follow, it continues across broker restarts, includes new partitions, and exits successfully when
interrupted. --tail starts with the newest records, in timestamp order.

With --group, the command joins a consumer group, and each record goes to one member. It resumes from the
committed offsets and runs until interrupted. --from sets the start position of a new group.

With --where, the broker returns only the records that match a condition of the built-in filter. Standard
error shows how many records were searched, and where to continue if the search stopped early.
` + selectionHelp + `

Formats:
  value    the value and a newline
  kv       key, a tab, the value and a newline
  json     one JSON object per line, which 'produce --format ndjson' accepts
  pretty   human-readable: partition, offset, time, headers, key and value
  raw      values only, without separators
  batches  record batches, which 'produce --format batches' accepts
` + templateHelp,
		Example: `  wasmill consume orders
  wasmill consume orders --follow --tail 10
  wasmill consume orders --from -1h --until -30m --format pretty
  wasmill consume orders --group billing
  wasmill consume orders --key customer-17 --json
  wasmill consume orders --where "value.total > 100 and key startsWith 'eu-'"
  wasmill consume orders --offset 0:1200,1:37
  wasmill consume orders --format '%t/%p@%o %k: %s\n' -n 10
  wasmill consume orders --module redact@2 --module-config '{"mask":["email"]}'`,
		Args:              cmdline.Args(0, 1),
		ValidArgsFunction: a.Arguments(completion.Topics, completion.Views),
		RunE: func(cmd *cobra.Command, given []string) error {
			name := f.view
			if len(given) == 1 && name == "" {
				name = given[0]
			} else if name == "" || len(given) == 1 {
				return exit.Usagef(cmd, "specify exactly one topic or view")
			}
			if a.JSON && !cmd.Flags().Changed("format") {
				f.format = "json"
			}
			if f.group != "" {
				return a.consumeGroup(cmd, name, f)
			}
			return a.consume(cmd, name, f)
		},
	}
	a.registerConsume(cmd, &f)
	return cmd
}

func (a commands) registerConsume(cmd *cobra.Command, f *consumeFlags) {
	a.registerSelection(cmd, &f.selection)
	fl := cmd.Flags()
	fl.BoolVarP(&f.follow, "follow", "F", false, "wait for new records at the end of the log")
	fl.IntVar(&f.tail, "tail", 0, "start with this many of the newest records, across all partitions")
	fl.BoolVar(&f.untilEnd, "until-end", false, "stop at the end of the log (the default without --follow)")
	fl.StringVar(&f.view, "view", "", "view to read; the same as naming it as the argument")
	fl.StringVarP(&f.group, "group", "g", "", "consumer group to join")
	fl.StringVar(&f.where, "where", "", "only records that match this condition, which the broker evaluates")
	fl.Int64VarP(&f.most, "count", "n", 0, "stop after this many records; 0: no limit")
	fl.StringVar(&f.format, "format", "value", "value, kv, json, pretty, raw, batches, or a template with %")
	fl.Bool("decode", false, "print values that have a schema as JSON (the default except for json, raw and batches)")
	fl.BoolVar(&f.progress, "progress", false, "show progress even without a terminal")
	completion.Values(cmd, "format", formats...)
	completion.Flag(cmd, "view", a.Names(completion.Views))
	completion.Flag(cmd, "group", a.Names(completion.Groups))
}

// consume checks the flags and reads until one of the ends.
func (a commands) consume(cmd *cobra.Command, name string, f consumeFlags) error {
	changed := cmd.Flags().Changed
	switch {
	case f.follow && (f.untilEnd || changed("until")):
		return exit.Usagef(cmd, "--follow cannot be combined with --until-end or --until")
	case changed("tail") && (changed("from") || changed("offset") || changed("until")):
		return exit.Usagef(cmd, "--tail cannot be combined with --from, --offset or --until")
	case f.tail < 0 || f.most < 0:
		return exit.Usagef(cmd, "--tail and --count must not be negative")
	case changed("where") && f.where == "":
		return exit.Usagef(cmd, "--where needs a condition, such as 'value.id == 7'")
	}
	o, err := f.options(cmd, name)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(a.Out, 64<<10)
	write, err := a.newConsumeWriter(cmd, out, f.format)
	if err != nil {
		return exit.Usagef(cmd, "%w", err)
	}
	o.OnRetry = a.Retrying
	return a.WithClient(func(c *client.Client) error {
		r := readout{Env: a.Env, name: name, flags: f, out: out, write: write}
		if f.follow {
			o.End = ""
		}
		if f.where != "" {
			r.search = newSearch(a.Env, f, &o)
		} else { // where progress shares the terminal with the records, it would only be in the way
			r.bar = a.startProgress(f.progress || env.IsTerminal(a.Err) && !env.IsTerminal(a.Out), -1)
		}
		transactions := checkTransactions(cmd.Context(), a.Env, c, o)
		defer transactions.stop()
		reached, err := a.readSelection(cmd, c, o, &r)
		if r.search == nil {
			r.bar.finish()
		}
		r.search.report(r.consumer, err)
		if err == nil && (f.most == 0 || r.records < f.most) {
			transactions.report(reached)
		}
		return err
	})
}

// readSelection writes the records, and returns where it has stopped.
func (a commands) readSelection(cmd *cobra.Command, c *client.Client, o client.ConsumerOptions, r *readout) (reached []client.Position, err error) {
	f := r.flags
	if cmd.Flags().Changed("tail") {
		last := topicread.Tail{Count: f.tail, Follow: f.follow, Wants: f.wants}
		newest, ends, err := topicread.Newest(cmd.Context(), c, o, last)
		if err != nil {
			return nil, err
		}
		if err := r.all(newest); err != nil || !f.follow {
			for _, partition := range slices.Sorted(maps.Keys(ends)) {
				reached = append(reached, client.Position{Partition: partition, Next: ends[partition]})
			}
			return reached, errors.Join(enough(err), r.write.close(), r.out.Flush())
		}
		o.Offsets = ends
	}
	if f.follow {
		const longPoll = 10 * time.Second
		o.Wait, o.OnOutOfRange = longPoll, a.skipDeleted(r.name, o)
	}
	if r.consumer, err = topicread.NewConsumer(cmd.Context(), c, o); err != nil {
		return nil, err
	}
	err = r.run(cmd.Context())
	return r.consumer.Positions(), errors.Join(err, r.write.close(), r.out.Flush())
}

// skipDeleted continues at the oldest record that is left, and prints that it does. Where the log ends before
// the place that was reached, its newest records are gone, as after the restore of a backup: what is written
// next takes their offsets.
func (a commands) skipDeleted(name string, o client.ConsumerOptions) func(int32, int64, int64, int64, error) (int64, error) {
	return func(p int32, asked, start, end int64, cause error) (int64, error) {
		given, ok := o.Offsets[p]
		switch {
		case asked < start:
			a.Warn("%s/%d: records %d to %d were deleted; resuming at %d", name, p, asked, start-1, start)
			return start, nil
		case ok && asked == given || o.Start == fmt.Sprint(asked):
			return 0, cause // there never was such a record
		}
		a.Warn("%s/%d: the log ends at %d, records up to %d are lost; resuming at its end", name, p, end, asked-1)
		return end, nil
	}
}

// readHint says what to do about an offset that does not exist, or about records that cannot be read.
func readHint(err error) error {
	switch {
	case client.IsCode(err, errcode.OffsetOutOfRange):
		return exit.Hinted(err, "Use --from earliest, or an offset in the range that 'wasmill topic describe' shows.")
	case client.IsCode(err, errcode.CorruptMessage) && !strings.Contains(err.Error(), "tier store"): // that error has its own remedy
		return exit.Hinted(err, exit.DamagedLog)
	}
	return err
}

// adHocStages pairs --module with --module-config.
func adHocStages(cmd *cobra.Command, modules, configs []string) ([]client.AdHocStage, error) {
	if len(configs) > len(modules) {
		return nil, exit.Usagef(cmd, "there are more --module-config flags than --module flags")
	}
	var out []client.AdHocStage
	for i, m := range modules {
		s := client.AdHocStage{Module: m}
		if i < len(configs) {
			config, err := cmdline.JSONArgument(configs[i])
			if err != nil {
				return nil, exit.Usagef(cmd, "--module-config: %w", err)
			}
			s.Config = config
		}
		out = append(out, s)
	}
	return out, nil
}
