package modules

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/sdk"
)

func (a commands) pluginCommand() *cobra.Command {
	cmd := cmdline.AsGroup(&cobra.Command{
		Use:     "plugin",
		Short:   "List built-in transforms and develop your own",
		Example: "  wasmill plugin list\n  wasmill plugin new mask --lang go",
	})
	cmd.AddCommand(a.pluginList(), a.pluginNew(), a.pluginBuild(), a.pluginTest(), a.pluginDeploy())
	return cmd
}

func (a commands) pluginList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the built-in plugins, which need no code",
		Long: `List the built-in plugins, each with an example configuration. A stage can name a plugin without
an upload; docs/ready-made.md describes all settings.`,
		Example: `  wasmill plugin list
  wasmill pipeline set orders --stage 'redact,config={"mask":["card"]}'`,
		Args: cmdline.Args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			all := builtin.All()
			return a.Output(display.ListOf("plugins", all), func(w io.Writer) error {
				t := display.NewTable(table.Row{"plugin", "what it does", "configuration, for example"})
				for _, p := range all {
					t.AppendRow(table.Row{p.Name, p.Summary, p.Example})
				}
				return display.Render(w, t)
			})
		},
	}
}

func (a commands) pluginNew() *cobra.Command {
	var lang, dir string
	languages := sdk.Languages()
	cmd := &cobra.Command{
		Use:   "new NAME",
		Short: "Create a project that builds into a module",
		Long: `Create a project that builds into a module: sources with a test, the SDK and a README that explains how to
build, test and deploy it.

Languages: ` + strings.Join(languages, ", ") + `.
'typescript' runs in the JavaScript engine and can use npm packages. 'ts' is AssemblyScript.`,
		Example: `  wasmill plugin new redact
  wasmill plugin new redact --lang rust --dir ./plugins/redact`,
		Args: cmdline.Args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			name := given[0]
			if dir == "" {
				dir = name
			}
			err := sdk.NewProject(dir, name, lang)
			switch {
			case errors.Is(err, sdk.ErrLanguage), errors.Is(err, sdk.ErrName):
				return exit.Usagef(cmd, "%w", err)
			case errors.Is(err, sdk.ErrNotEmpty):
				return exit.Hinted(err, "Specify another directory with --dir.")
			case err != nil:
				return err
			}
			made := map[string]string{"name": name, "lang": lang, "dir": dir}
			return a.Output(made, func(w io.Writer) error {
				_, err := fmt.Fprintf(w, "created %s\n\nNext:\n  wasmill plugin test %s\n  wasmill plugin deploy %s\n\nSee %s for details.\n", dir, dir, dir,
					filepath.Join(dir, "README.md"))
				return err
			})
		},
	}
	cmd.Flags().StringVarP(&lang, "lang", "l", "go", strings.Join(languages, ", "))
	cmd.Flags().StringVarP(&dir, "dir", "d", "", "directory to create (default: the name)")
	completion.Values(cmd, "lang", languages...)
	return cmd
}
