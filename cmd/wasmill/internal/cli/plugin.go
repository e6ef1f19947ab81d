package cli

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/sdk"
)

func (a *app) pluginCommand() *cobra.Command {
	cmd := asGroup(&cobra.Command{
		Use:     "plugin",
		Short:   "List built-in transforms and develop your own",
		Example: "  wasmill plugin list\n  wasmill plugin new mask --lang go",
	})
	cmd.AddCommand(a.pluginList(), a.pluginNew(), a.pluginBuild(), a.pluginTest(), a.pluginDeploy())
	return cmd
}

func (a *app) pluginList() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the built-in plugins, which need no code",
		Long: `List the built-in plugins, each with an example configuration. 'wasmill module push --builtin NAME'
uploads a plugin; docs/ready-made.md describes all settings.`,
		Example: `  wasmill plugin list
  wasmill module push --builtin redact
  wasmill pipeline set orders --stage 'redact,config={"mask":["card"]}'`,
		Args: args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			all := plugins.All()
			return a.output(listOf("plugins", all), func(w io.Writer) error {
				t := a.newTable(table.Row{"plugin", "what it does", "configuration, for example"})
				for _, p := range all {
					t.AppendRow(table.Row{p.Name, p.Summary, p.Example})
				}
				return render(w, t)
			})
		},
	}
}

func (a *app) pluginNew() *cobra.Command {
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
		Args: args(1, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			name := given[0]
			if dir == "" {
				dir = name
			}
			err := sdk.NewProject(dir, name, lang)
			switch {
			case errors.Is(err, sdk.ErrLanguage), errors.Is(err, sdk.ErrName):
				return usage(cmd, "%w", err)
			case errors.Is(err, sdk.ErrNotEmpty):
				return hinted{error: err, hint: "Specify another directory with --dir."}
			case err != nil:
				return err
			}
			made := map[string]string{"name": name, "lang": lang, "dir": dir}
			return a.output(made, func(w io.Writer) error {
				_, err := fmt.Fprintf(w, "created %s\n\nNext:\n  wasmill plugin test %s\n  wasmill plugin deploy %s\n\nSee %s for details.\n", dir, dir, dir,
					filepath.Join(dir, "README.md"))
				return err
			})
		},
	}
	cmd.Flags().StringVarP(&lang, "lang", "l", "go", strings.Join(languages, ", "))
	cmd.Flags().StringVarP(&dir, "dir", "d", "", "directory to create (default: the name)")
	complete(cmd, "lang", languages...)
	return cmd
}
