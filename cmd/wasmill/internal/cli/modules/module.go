package modules

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/expected"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/core/stream/builtin"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func (a commands) moduleCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:   "module",
		Short: "Upload, sign, test, show and delete WebAssembly modules",
		Example: `  wasmill module push redact redact.wasm
  echo '{"value": {"email": "a@b.c"}}' | wasmill module test redact --config '{"mask":["email"]}'
  wasmill module list`,
	})
	cmd.AddCommand(a.modulePush(), a.moduleList(), a.moduleShow(), a.moduleGet(), a.moduleTest(), a.moduleLogs(), a.moduleDelete())
	cmd.AddCommand(a.moduleBench(), a.moduleSign(), a.moduleKeygen())
	return cmd
}

func (a commands) modulePush() *cobra.Command {
	var plugin, keyFile string
	cmd := &cobra.Command{
		Use:   "push [NAME] {FILE | --builtin PLUGIN}",
		Short: "Upload a module, or a new version of it",
		Long: `Upload a module or a new version of it: a .wasm file, a script in a .js or .py file, or a built-in
plugin from 'wasmill plugin list'. NAME defaults to the name of the file or plugin. Uploading identical
bytes does not create a version. Pipelines continue to use the version that they reference.

A Python script is bundled with the modules that it imports from its directory and from requirements.txt.`,
		Example: `  wasmill module push redact build/redact.wasm
  wasmill module push redact.js
  wasmill module push --builtin redact
  wasmill module push --builtin redact --sign-key release.key`,
		Args: cmdline.Args(0, 2),
		RunE: func(cmd *cobra.Command, given []string) error {
			name, wasm, err := moduleToPush(cmd, given, plugin)
			if err != nil {
				return err
			}
			script := plugin == "" && isScript(given[len(given)-1])
			if keyFile != "" {
				if wasm, err = signModule(cmd, keyFile, name, wasm, script); err != nil {
					return err
				}
				script = false
			}
			return a.WithClient(func(c *client.Client) error { return a.push(cmd.Context(), c, name, wasm, script) })
		},
	}
	cmd.Flags().StringVar(&plugin, "builtin", "", "built-in plugin to upload instead of a file")
	completion.Values(cmd, "builtin", builtin.Names()...)
	signKeyFlag(cmd, &keyFile)
	return cmd
}

// moduleToPush reads what the arguments of push name: [NAME] FILE, or [NAME] --builtin PLUGIN.
func moduleToPush(cmd *cobra.Command, given []string, plugin string) (name string, wasm []byte, err error) {
	if plugin != "" {
		if len(given) > 1 {
			return "", nil, exit.Usagef(cmd, "unexpected argument %q: --builtin does not take a file", given[1])
		}
		if wasm, err = builtin.Module(plugin); err != nil {
			return "", nil, exit.Usagef(cmd, "--builtin %w", err)
		}
		return append(given, plugin)[0], wasm, nil
	}
	if len(given) == 0 {
		return "", nil, exit.Usagef(cmd, "missing argument: specify a file, or a built-in plugin with --builtin")
	}
	file := given[len(given)-1]
	const hint = "Specify a WebAssembly file; 'wasmill plugin new' creates a project that builds one."
	if wasm, err = readModule(cmd.Context(), file, hint); err != nil {
		return "", nil, err
	}
	if len(given) == 2 {
		return given[0], wasm, nil
	}
	return nameOfFile(file), wasm, nil
}

func fieldNames(fields []string) string {
	if len(fields) == 0 {
		return "nothing"
	}
	return strings.Join(fields, ", ")
}

func (a commands) moduleList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the modules with their newest versions",
		Example: "  wasmill module list",
		Args:    cmdline.Args(0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.WithClient(func(c *client.Client) error {
				modules, err := c.Modules(cmd.Context())
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("modules", modules), func(w io.Writer) error {
					if len(modules) == 0 {
						a.Say("No modules yet. Upload one with 'wasmill module push NAME FILE.wasm'.")
						return nil
					}
					return a.moduleTable(w, modules)
				})
			})
		},
	}
}

func (a commands) moduleTable(w io.Writer, modules []client.Module) error {
	t := display.NewTable(table.Row{"module", "version", "abi", "reads", "size", "sha256", "created"}, 2, 5)
	for _, m := range modules {
		t.AppendRow(table.Row{m.Name, m.Version, m.ABI, fieldNames(m.Fields), display.Size(m.Size), m.SHA256[:min(12, len(m.SHA256))], display.When(m.CreatedAt)})
	}
	return display.Render(w, t)
}

func (a commands) moduleShow() *cobra.Command {
	return &cobra.Command{
		Use:               "show NAME",
		Short:             "Show all versions of a module",
		Example:           "  wasmill module show redact\n  wasmill module show redact --json",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Modules),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.WithClient(func(c *client.Client) error {
				versions, err := c.ModuleVersions(cmd.Context(), given[0])
				if err != nil {
					return err
				}
				return a.Output(display.ListOf("versions", versions), func(w io.Writer) error { return a.moduleTable(w, versions) })
			})
		},
	}
}

func (a commands) moduleGet() *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:               "get NAME[@VERSION]",
		Short:             "Download a module's bytes",
		Example:           "  wasmill module get redact@2 --output redact.wasm",
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Modules),
		RunE: func(cmd *cobra.Command, given []string) error {
			name, version, err := cmdline.ModuleRef(cmd, given[0])
			if err != nil {
				return err
			}
			if out == "" && env.IsTerminal(a.Out) {
				return exit.Usagef(cmd, "cannot write a binary module to a terminal: use --output FILE")
			}
			return a.WithClient(func(c *client.Client) error {
				wasm, err := c.ModuleBytes(cmd.Context(), name, version)
				if err != nil {
					return err
				}
				if out == "" {
					_, err = a.Out.Write(wasm)
					return err
				}
				if err := os.WriteFile(out, wasm, 0o644); err != nil {
					return err
				}
				a.Say("%s: %s", out, display.Size(int64(len(wasm))))
				return nil
			})
		},
	}
	cmd.Flags().StringVarP(&out, "output", "o", "", "output file (default: standard output)")
	return cmd
}

func (a commands) moduleDelete() *cobra.Command {
	return a.DeleteCommand("module", "Delete modules (NAME: all versions, NAME@VERSION: one)", "  wasmill module delete redact@1", a.Arguments(completion.Modules),
		func(ctx context.Context, c *client.Client, ref string) error {
			name, version, err := cmdline.ModuleRef(&cobra.Command{Use: "delete"}, ref)
			if err != nil {
				return err
			}
			return c.DeleteModule(ctx, name, version)
		})
}

func (a commands) moduleTest() *cobra.Command {
	var flags trialFlags
	cmd := &cobra.Command{
		Use:   "test {NAME[@VERSION] | FILE}",
		Short: "Run a module on sample records without writing them",
		Long: `Run a module on sample records without writing them. A .wasm, .js or .py file runs locally, as it would in a
broker.

The input is the same as for 'produce --format ndjson': one JSON object per line with key, value, headers
and timestamp. The output shows each record's result, its fuel and time when run alone, the module's logs
and metrics, any missing topics, and the warnings that setting the stage would cause.`,
		Example: `  echo '{"key": "k", "value": {"email": "a@b.c"}}' | wasmill module test redact --config '{"mask":["email"]}'
  wasmill module test redact.js --file samples.ndjson
  wasmill module test filter@1 --file samples.ndjson --config '{"keep":"value.status == 200"}' --json`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Modules),
		RunE: func(cmd *cobra.Command, given []string) error {
			return a.dryRun(cmd, given[0], &flags, func(res *client.DryRunResult) error {
				return a.Output(res, func(w io.Writer) error {
					if flags.run.Decode || flags.run.Encode != "" {
						schemas.NewDecoder(cmd.Context(), a.Env).ReadableOutputs(res)
					}
					return a.verdictTable(w, res, isModuleFile(given[0]))
				})
			})
		},
	}
	flags.add(cmd)
	return cmd
}

// sampleRecords reads NDJSON into the records of a dry run.
func sampleRecords(text []byte) ([]client.JSONRecord, error) {
	records, err := parseRecords(text)
	if err == nil && len(records) == 0 {
		err = fmt.Errorf("there are no records to test the module on")
	}
	return records, err
}

func parseRecords(text []byte) ([]client.JSONRecord, error) {
	var out []client.JSONRecord
	records := recordtext.NewReader()
	for number, line := range recordtext.Lines(text) {
		if _, err := records.Read(bytes.Clone(line), number); err != nil {
			return nil, err
		}
		var r client.JSONRecord
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		out = append(out, r)
	}
	return out, nil
}

// verdictTable shows a dry run; alone says that the broker was there for it alone, and had no topics.
func (a commands) verdictTable(w io.Writer, res *client.DryRunResult, alone bool) error {
	t := display.NewTable(table.Row{"record", "verdict", "fuel", "time", "result"}, 1, 3, 4)
	for _, v := range res.Verdicts {
		verdict, fuel, took := v.Verdict, display.Count(v.Fuel), time.Duration(v.ElapsedNS).String()
		if v.Failed {
			verdict, fuel, took = "failed, "+verdict, "", ""
		} else if v.Held {
			verdict = "held"
		}
		what := make([]string, 0, 1+len(v.Outputs))
		if v.Message != "" || v.Code != 0 {
			what = append(what, fmt.Sprintf("%s (code %d)", v.Message, v.Code))
		}
		for _, o := range v.Outputs {
			what = append(what, fmt.Sprintf("%s: %s", o.Topic, expected.Shown(o.Record)))
		}
		t.AppendRow(table.Row{v.Index, verdict, fuel, took, strings.Join(what, "\n")})
	}
	if err := display.Render(w, t); err != nil {
		return err
	}
	showNotes(w, res)
	missing := "Topic %s does not exist: in a pipeline, the stage would fail on records routed to it."
	if alone {
		missing = "In a pipeline, topic %s must exist, or the stage fails on records routed to it."
	}
	for _, topic := range res.MissingTopics {
		fmt.Fprintf(w, "\n"+missing+"\n", topic)
	}
	_, err := fmt.Fprintf(w, "\n%s ran %s in %.3f ms with %s units of fuel; nothing was written\n",
		res.Module, display.Plural(int64(len(res.Verdicts)), "record"), float64(res.ElapsedNS)/1e6, display.Count(res.Fuel))
	return err
}

// showNotes tells what a dry run has besides the verdicts.
func showNotes(w io.Writer, res *client.DryRunResult) {
	if len(res.Logs) > 0 {
		fmt.Fprintln(w)
	}
	for _, l := range res.Logs {
		fmt.Fprintf(w, "log %-5s  %s\n", l.Level, display.EscapeControls(l.Line))
	}
	if res.LogsOmitted > 0 {
		fmt.Fprintf(w, "log        and %s more\n", display.Plural(int64(res.LogsOmitted), "line"))
	}
	if len(res.Metrics) > 0 {
		fmt.Fprintln(w)
	}
	for _, name := range slices.Sorted(maps.Keys(res.Metrics)) {
		fmt.Fprintf(w, "metric %s  %+d\n", name, res.Metrics[name])
	}
}
