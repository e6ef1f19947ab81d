// Package cli is the command line of Wasmill: one file per family of commands, all over the Go
// client. It talks to streams that it is given, so that tests can run any command in process.
//
// Output for people goes through tables and units; with --json every command writes one JSON
// document of a stable shape (consume: one per line) to standard output. Progress, warnings and
// errors go to standard error. Exit codes are those of ExitCode.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// Streams are what a command reads and writes, and how it learns its surroundings.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
}

// StandardStreams are the process's own.
func StandardStreams() Streams {
	return Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv}
}

// app is the state that the commands of one invocation share.
type app struct {
	Streams
	connection
	version string
	json    bool          // --json
	timeout time.Duration // --timeout, of one call
	noColor bool          // --no-color
}

// Run runs one command line and returns its exit code. serve are the commands that run brokers, which this package does
// not have.
func Run(ctx context.Context, s Streams, version string, args []string, serve ...*cobra.Command) int {
	ctx, stop := interruptible(ctx)
	defer stop()
	s.Out = newOutlet(s.Out)
	a := &app{Streams: s, version: version}
	root := a.root(serve...)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if errors.Is(err, errReaderGone) {
		err = unread(err)
	}
	var by stopSignal
	if err != nil && errors.As(context.Cause(ctx), &by) {
		if errors.Is(err, context.Canceled) {
			err = by // calls that were broken off say nothing more
		}
		err = interrupted{err, by}
	}
	if err != nil {
		a.json = a.json || slices.Contains(args, "--json") // flags behind a wrong one are never parsed
		a.printError(err)
	}
	return ExitCode(err)
}

// interruptible ends ctx with the first SIGINT or SIGTERM, and the process with the second, as if that
// were not handled. The channel holds both: however quickly they follow, none is lost.
func interruptible(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	over, gone := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(gone)
		for range 2 {
			select {
			case <-over:
				return
			case s := <-signals:
				if ctx.Err() != nil {
					signal.Reset(s)
					if self, err := os.FindProcess(os.Getpid()); err == nil {
						_ = self.Signal(s) // it cannot fail: this process is there
					}
				}
				number, _ := s.(syscall.Signal) // they are on every system
				cancel(stopSignal(number))
			}
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(over)
		<-gone
		cancel(nil)
	}
}

// Root is the command tree, for documentation.
func Root(version string, serve ...*cobra.Command) *cobra.Command {
	return (&app{Streams: StandardStreams(), version: version}).root(serve...)
}

func (a *app) root(serve ...*cobra.Command) *cobra.Command {
	root := &cobra.Command{
		Use:   "wasmill",
		Short: "A durable event log that runs WebAssembly transforms on writes and reads",
		Long: `Wasmill is a durable, partitioned event log. WebAssembly modules that you upload validate, change,
redact, filter and route records before they are written and when they are read.

` + connectionHelp + `

` + exitHelp,
		Example: `  wasmill serve
  wasmill topic create orders --partitions 4
  echo '{"id": 1}' | wasmill produce orders
  wasmill consume orders --follow`,
		Version:           a.version,
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
	}
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	root.SetVersionTemplate("wasmill {{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usage(cmd, "%w", err) })
	f := root.PersistentFlags()
	f.StringVar(&a.server, "server", "", "broker address, or comma-separated addresses in one cluster (WASMILL_SERVER)")
	f.Lookup("server").DefValue = client.DefaultServer
	a.register(f, "")
	f.BoolVar(&a.json, "json", false, "write JSON for scripts")
	f.DurationVar(&a.timeout, "timeout", 30*time.Second, "timeout for each request to the broker")
	f.BoolVar(&a.noColor, "no-color", false, "no colours (NO_COLOR)")
	asGroup(root)
	root.AddCommand(serve...)
	root.AddCommand(a.statusCommand(), a.clusterCommand(), a.topicCommand(), a.produceCommand(), a.consumeCommand(), a.groupCommand(), a.queueCommand(),
		a.transactionCommand(), a.countCommand(), a.copyCommand(), a.moduleCommand(), a.pipelineCommand(),
		a.viewCommand(), a.deriveCommand(), a.pluginCommand(), a.logCommand(), a.benchCommand(), a.versionCommand())
	root.AddCommand(securityCommands(a)...)
	root.AddCommand(backupCommand(a), restoreCommand(a), deadLetterCommand(a), schemaCommands{a}.root())
	return root
}

// clientOptions returns the options for the chosen cluster and credentials.
func (a *app) clientOptions() (client.Options, error) {
	t, err := a.resolve(a.Getenv, false)
	if err != nil {
		return client.Options{}, err
	}
	return t.options(a)
}

// client connects to the chosen server.
func (a *app) client() (*client.Client, error) {
	o, err := a.clientOptions()
	if err != nil {
		return nil, err
	}
	return newClient(o)
}

// withClient runs f with a client that is closed afterwards.
func (a *app) withClient(f func(*client.Client) error) error {
	c, err := a.client()
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Close())
}

// asGroup makes cmd, which only holds others, show its help when called alone and refuse unknown
// names, instead of taking them for arguments.
func asGroup(cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		err := usage(cmd, "unknown command %q", args[0])
		cmd.SuggestionsMinimumDistance = 2
		if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
			err.hint = fmt.Sprintf("Did you mean '%s %s'?", cmd.CommandPath(), strings.Join(similar, "' or '"+cmd.CommandPath()+" "))
		}
		return err
	}
	return cmd
}

// args checks the number of arguments; names are for the message, the last one may repeat when most
// is negative.
func args(least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, given []string) error {
		if len(given) < least {
			return usage(cmd, "missing argument: %s", cmd.UseLine())
		}
		if most >= 0 && len(given) > most {
			return usage(cmd, "unexpected argument %q", given[most])
		}
		return nil
	}
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  wasmill version\n  wasmill version --json",
		Args:    args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			info := buildInfo(a.version)
			return a.output(info, func(w io.Writer) error {
				_, err := fmt.Fprintf(w, "wasmill %s (%s, %s)\n", info.Version, info.Go, info.Platform)
				return err
			})
		},
	}
}
