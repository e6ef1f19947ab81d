package modules

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// trialFlags describe the records and the stage of a dry run.
type trialFlags struct {
	run          client.DryRun
	file, config string
	tables       []string
}

func (f *trialFlags) add(cmd *cobra.Command) {
	fl, in := cmd.Flags(), &f.run
	fl.StringVarP(&f.file, "file", "f", "-", "file with the records, - for standard input")
	fl.StringVar(&f.config, "config", "", "configuration of the module, JSON or @FILE")
	fl.StringArrayVar(&f.tables, "table", nil,
		"lookup table that the module may read: `NAME` in the broker, or NAME=FILE with NDJSON records for a module file (repeatable)")
	fl.StringVar(&in.Topic, "topic", "test", "topic name passed to the module")
	fl.Int32Var(&in.Partition, "partition", 0, "partition passed to the module")
	fl.StringVar(&in.Place, "place", "write", "write, view or derivation; a module that keeps state runs as a derivation")
	fl.StringVar((*string)(&in.OnError), "on-error", "", "policy for records that the module fails on: reject, skip, drop, dead_letter or pause")
	fl.StringVar(&in.DeadLetterTopic, "dead-letter-topic", "", "topic of --on-error dead_letter")
	fl.StringVar(&in.Output, "output", "", "output topic of a derivation (default: --topic)")
	fl.BoolVar(&in.Decode, "decode", false, "give the module Avro, Protobuf and JSON Schema values as JSON")
	fl.StringVar(&in.Encode, "encode", "", "format of the output values: json, subject:NAME or destination")
	fl.Int64Var(&in.Limits.FuelPerRecord, "fuel", 0, "instruction limit per record (default: as in a stage)")
	fl.Func("memory", "memory limit per instance, a `size` such as 128MiB (default: as in a stage)", func(text string) (err error) {
		in.Limits.MemoryBytes, err = cmdline.ParseMemory(text)
		return err
	})
	completion.Values(cmd, "place", "write", "view", "derivation")
	completion.Values(cmd, "on-error", "reject", "skip", "drop", "dead_letter", "pause")
}

// dryRun runs the module that an argument names on the records of the flags, and passes the result to show.
func (a commands) dryRun(cmd *cobra.Command, module string, flags *trialFlags, show func(*client.DryRunResult) error) (err error) {
	in, local := flags.run, isModuleFile(module)
	if in.Decode && local {
		return exit.Usagef(cmd, "--decode needs the broker's schema registry: push the module, then test it by name")
	}
	if in.Encode != "" && local {
		return exit.Usagef(cmd, "--encode needs the broker's schema registry: push the module, then test it by name")
	}
	var tables sampleTables
	if in.Tables, tables, err = parseTableFlags(flags.tables, local); err != nil {
		return exit.Usagef(cmd, "--table: %w", err)
	}
	if flags.config != "" {
		if in.Config, err = cmdline.JSONArgument(flags.config); err != nil {
			return exit.Usagef(cmd, "--config: %w", err)
		}
	}
	text, err := cmdline.ReadFile(flags.file, a.In)
	if err != nil {
		return exit.Usagef(cmd, "--file: %w", err)
	}
	if in.Records, err = sampleRecords(text); err != nil {
		return exit.Usagef(cmd, "%s: %w", flags.file, err)
	}
	return a.withModule(cmd, module, func(c *client.Client, name string, version int) error {
		return tables.with(cmd.Context(), c, func() error {
			res, err := c.DryRunModule(cmd.Context(), name, version, in)
			if err != nil {
				return err
			}
			for _, text := range res.Warnings {
				fmt.Fprintln(a.Err, "warning:", display.EscapeControls(text))
			}
			return show(res)
		})
	})
}
