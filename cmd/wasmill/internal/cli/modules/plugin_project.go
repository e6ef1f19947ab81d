package modules

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/sdk"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// projectCommand is a command on the project in a directory, DIR or the current one.
func (a commands) projectCommand(use, short, long string, run func(cmd *cobra.Command, p *sdk.Project) error) *cobra.Command {
	return &cobra.Command{
		Use:     use + " [DIR]",
		Short:   short,
		Long:    long,
		Example: "  wasmill plugin " + use + "\n  wasmill plugin " + use + " ./redact",
		Args:    cmdline.Args(0, 1),
		RunE: func(cmd *cobra.Command, given []string) error {
			p, err := sdk.OpenProject(append(given, ".")[0])
			if errors.Is(err, fs.ErrNotExist) {
				return exit.UsageError(err, "Specify the directory of a project; 'wasmill plugin new' creates one.")
			}
			if err != nil {
				return err
			}
			return run(cmd, p)
		},
	}
}

func (a commands) pluginBuild() *cobra.Command {
	return a.projectCommand("build", "Build the module of a project",
		"Build the module of a project, with the commands in its "+sdk.ProjectFile+`.

TypeScript, and JavaScript with imports, is bundled with esbuild into dist/NAME.js. Install npm
packages first. Types are not checked.`,
		func(cmd *cobra.Command, p *sdk.Project) error {
			if err := p.RunBuild(cmd.Context(), a.Err); err != nil {
				return err
			}
			info, err := os.Stat(p.Output())
			if err != nil {
				return err
			}
			built := map[string]any{"name": p.Name, "file": p.Output(), "size": info.Size()}
			return a.Output(built, func(w io.Writer) error {
				_, err := fmt.Fprintf(w, "%s: %s\n", p.Output(), display.Size(info.Size()))
				return err
			})
		})
}

func (a commands) pluginDeploy() *cobra.Command {
	return a.projectCommand("deploy", "Build the module of a project and upload it",
		`Build the module of a project and upload it. Pipelines continue to use their current version until you
select the new one with 'wasmill pipeline set'.`,
		func(cmd *cobra.Command, p *sdk.Project) error {
			if err := p.RunBuild(cmd.Context(), a.Err); err != nil {
				return err
			}
			code, err := readModule(cmd.Context(), p.Output(), "Check \"module\" in "+sdk.ProjectFile+".")
			if err != nil {
				return err
			}
			return a.WithClient(func(c *client.Client) error {
				return a.push(cmd.Context(), c, p.Name, code, isScript(p.Output()))
			})
		})
}
