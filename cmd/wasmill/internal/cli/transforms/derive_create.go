package transforms

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/rebuilds"
	"github.com/wasmill/wasmill/core/errcode"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// derivationFlags are the flags of 'derive create'.
type derivationFlags struct {
	stageFlags
	topic, output, startFrom, idleTimeout, reads string
	inputs                                       []string
}

func (a commands) deriveCreate() *cobra.Command {
	var f derivationFlags
	var condition conditionFlag
	cmd := &cobra.Command{
		Use:     "create DERIVATION",
		Aliases: []string{"set"},
		Short:   "Create or replace a derivation",
		Long:    "Create or replace a derivation. An existing derivation keeps its position. If it reads rows, new stages\nrebuild its results.\n" + stageHelp,
		Example: `  wasmill derive create totals --topic orders --output order-totals --stage total@1
  wasmill derive create alerts --topic logs --output alerts --start-from latest --file alerts.yaml`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Derivations),
		RunE: func(cmd *cobra.Command, given []string) error {
			spec, relative, err := f.spec(cmd, a)
			if err != nil {
				return err
			}
			return a.WithClient(func(c *client.Client) error {
				d, ignored, err := putDerivation(cmd.Context(), c, given[0], spec, condition.conditions())
				if err == nil {
					d, err = rebuilds.Finish(cmd.Context(), c, a.Err, d)
				}
				if err != nil {
					return err
				}
				if ignored && !relative { // a relative time differs on every run
					a.Warn("derivation %s started from %s and keeps its position; to restart it, run 'wasmill derive replay %[1]s --from %[3]s'",
						d.Name, d.StartFrom, spec.StartFrom)
				}
				return a.showDerivation(d, true)
			})
		},
	}
	f.register(cmd, a.Env)
	condition.registerPut(cmd)
	condition.registerMixed(cmd)
	fl := cmd.Flags()
	fl.BoolVar(&condition.dataLoss, "allow-data-loss", false, "also rebuild the results if the source has lost records")
	fl.StringVarP(&f.topic, "topic", "t", "", "source topic; for several, use --input")
	fl.StringArrayVar(&f.inputs, "input", nil, "one of several source topics, as TOPIC or, for join, TOPIC:KEY such as orders:value.id (repeatable)")
	fl.StringVarP(&f.output, "output", "o", "", "output topic for records that no stage routes elsewhere")
	fl.StringVar(&f.startFrom, "start-from", "", "earliest (default), latest, an offset, a time, or a relative time (-1h); applies only at creation")
	fl.StringVar(&f.idleTimeout, "idle-timeout", "", "time without records after which the clock closes windows, auto or off (default: unchanged; auto at creation)")
	fl.StringVar(&f.reads, "reads", "", "rows, if a record replaces the last one with its key, or events (default: unchanged; at creation, rows where events would be wrong)")
	completion.Values(cmd, "reads", client.ReadsRows, client.ReadsEvents)
	completion.Flag(cmd, "topic", a.Names(completion.Topics))
	completion.Flag(cmd, "output", a.Names(completion.Topics))
	completion.Values(cmd, "start-from", client.Earliest, client.Latest)
	completion.Values(cmd, "idle-timeout", "auto", "off")
	return cmd
}

// spec combines the flags with the file, which they override. It also reports whether the start is a relative time.
func (f *derivationFlags) spec(cmd *cobra.Command, a commands) (spec client.DerivationSpec, relative bool, err error) {
	if spec, err = f.read(cmd, a.In); err != nil {
		return spec, false, err
	}
	if len(f.inputs) > 0 || f.topic != "" {
		spec.Topic, spec.Inputs = f.topic, nil
	}
	for _, text := range f.inputs {
		topic, key, _ := strings.Cut(text, ":")
		spec.Inputs = append(spec.Inputs, client.DerivationInput{Topic: topic, Key: key})
	}
	spec.Output, spec.Reads = cmp.Or(f.output, spec.Output), cmp.Or(f.reads, spec.Reads)
	if f.reads != "" && f.reads != client.ReadsRows && f.reads != client.ReadsEvents {
		return spec, false, exit.Usagef(cmd, "--reads %q is invalid; use rows or events", f.reads)
	}
	if f.topic != "" && len(f.inputs) > 0 {
		return spec, false, exit.Usagef(cmd, "specify either --topic, or --input for each of several sources")
	}
	if spec.Topic == "" && len(spec.Inputs) == 0 || spec.Output == "" {
		return spec, false, exit.Usagef(cmd, "specify the source with --topic or --input, and the output with --output")
	}
	start := cmp.Or(f.startFrom, spec.StartFrom)
	if start != "" {
		if spec.StartFrom, err = cmdline.ParsePlace(start, time.Now()); err != nil {
			return spec, false, exit.Usagef(cmd, "--start-from: %w", err)
		}
	}
	switch timeout, err := cmdline.ParseDuration(f.idleTimeout); {
	case f.idleTimeout == "off":
		spec.IdleTimeoutMS = client.IdleTimeoutOff
	case f.idleTimeout == "auto":
		spec.IdleTimeoutMS = client.IdleTimeoutAuto
	case err == nil && timeout >= time.Millisecond:
		spec.IdleTimeoutMS = timeout.Milliseconds()
	case f.idleTimeout != "":
		return spec, false, exit.Usagef(cmd, "--idle-timeout %q is invalid; use auto, off or a duration of at least 1ms, such as 30s", f.idleTimeout)
	}
	return spec, strings.HasPrefix(start, "-"), nil
}

// putDerivation applies spec.StartFrom only to a new derivation. It reports whether an existing one has another start.
func putDerivation(
	ctx context.Context, c *client.Client, name string, spec client.DerivationSpec, conditions []client.Condition,
) (d *client.Derivation, startIgnored bool, err error) {
	d, err = c.PutDerivation(ctx, name, spec, conditions...)
	if spec.StartFrom == "" || !client.IsCode(err, errcode.AlreadyExists) {
		return d, false, err
	}
	spec.StartFrom = ""
	d, err = c.PutDerivation(ctx, name, spec, conditions...)
	return d, true, err
}
