package modules

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/google/pprof/profile"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// shownFunctions is the number of functions that a benchmark lists.
const shownFunctions = 15

// benchReport is the output of module bench.
type benchReport struct {
	Module         string          `json:"module"`
	Records        int             `json:"records"`
	Failed         int             `json:"failed"`
	CPUNSPerRecord int64           `json:"cpu_ns_per_record"`
	FuelPerRecord  int64           `json:"fuel_per_record"`
	Functions      []functionShare `json:"functions"`
}

// functionShare is a function's share of the fuel, from 0 to 1.
type functionShare struct {
	Name  string  `json:"name"`
	Own   float64 `json:"own"`
	Total float64 `json:"total"` // with the functions that it calls
}

func (a commands) moduleBench() *cobra.Command {
	var flags trialFlags
	var duration time.Duration
	var profileFile string
	cmd := &cobra.Command{
		Use:   "bench {NAME[@VERSION] | FILE}",
		Short: "Measure and profile a module on sample records",
		Long: `Measure a module on sample records, with the input and the flags of 'module test'. The records run
repeatedly, in batches of up to 100, and nothing is written. The output shows the CPU time and fuel per
record, and the functions that use the most fuel. In a busy broker, the time can include other work.`,
		Example:           `  echo '{"value": {"email": "a@b.c"}}' | wasmill module bench redact --config '{"mask":["email"]}' --duration 200ms`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Modules),
		RunE: func(cmd *cobra.Command, given []string) error {
			if duration < time.Millisecond || duration > 10*time.Second {
				return exit.Usagef(cmd, "--duration must be from 1ms to 10s")
			}
			flags.run.BenchMS = int(duration.Milliseconds())
			return a.dryRun(cmd, given[0], &flags, func(res *client.DryRunResult) error { return a.showBench(res, profileFile) })
		},
	}
	flags.add(cmd)
	cmd.Flags().DurationVar(&duration, "duration", 2*time.Second, "how long to run the records, up to 10s")
	cmd.Flags().StringVar(&profileFile, "profile", "", "write a profile for 'go tool pprof' to this `file`")
	return cmd
}

func (a commands) showBench(res *client.DryRunResult, profileFile string) error {
	failed := slices.DeleteFunc(slices.Clone(res.Verdicts), func(v client.DryRunVerdict) bool { return !v.Failed })
	if len(failed) == len(res.Verdicts) {
		return errors.New("the module fails on every record: " + display.EscapeControls(failed[0].Message))
	}
	if len(failed) > 0 {
		fmt.Fprintf(a.Err, "warning: the module fails on %s, which the results omit: %s\n",
			display.Plural(int64(len(failed)), "record"), display.EscapeControls(failed[0].Message))
	}
	b := res.Bench
	report := benchReport{
		Module: res.Module, Records: len(res.Verdicts) - len(failed), Failed: len(failed),
		CPUNSPerRecord: b.CPUNS / b.Records, FuelPerRecord: b.Fuel / b.Records,
	}
	p, err := profile.ParseData(b.Profile)
	if err != nil {
		return fmt.Errorf("read the profile: %w", err)
	}
	report.Functions = functionShares(p)
	if profileFile != "" {
		if err := os.WriteFile(profileFile, b.Profile, 0o644); err != nil {
			return err
		}
	}
	return a.Output(report, report.write)
}

// functionShares returns all functions of a profile, those that use the most fuel themselves first.
func functionShares(p *profile.Profile) []functionShare {
	own, total, sum := map[string]int64{}, map[string]int64{}, 0.0
	for _, s := range p.Sample {
		names := map[string]bool{} // a recursion counts once
		for i, l := range s.Location {
			name := l.Line[0].Function.Name
			if i == 0 {
				own[name] += s.Value[0]
			}
			if !names[name] {
				total[name] += s.Value[0]
			}
			names[name] = true
		}
		sum += float64(s.Value[0])
	}
	shares := []functionShare{}
	for _, name := range slices.Sorted(maps.Keys(total)) {
		shares = append(shares, functionShare{Name: name, Own: float64(own[name]) / sum, Total: float64(total[name]) / sum})
	}
	slices.SortStableFunc(shares, func(a, b functionShare) int { return cmp.Or(cmp.Compare(b.Own, a.Own), cmp.Compare(b.Total, a.Total)) })
	return shares
}

func (r benchReport) write(w io.Writer) error {
	fmt.Fprintf(w, "%s takes %v of CPU time and %s units of fuel per record, measured on %s\n\n",
		r.Module, time.Duration(r.CPUNSPerRecord), display.Count(r.FuelPerRecord), display.Plural(int64(r.Records), "record"))
	if len(r.Functions) > 0 && strings.HasPrefix(r.Functions[0].Name, "wasm-function[") {
		_, err := fmt.Fprintln(w, "The module has no function names. To see where it uses its fuel, build it without stripping them.")
		return err
	}
	t := display.NewTable(table.Row{"own fuel", "with callees", "function"}, 1, 2)
	for _, f := range r.Functions[:min(len(r.Functions), shownFunctions)] {
		t.AppendRow(table.Row{fmt.Sprintf("%.1f%%", 100*f.Own), fmt.Sprintf("%.1f%%", 100*f.Total), display.EscapeControls(f.Name)})
	}
	return display.Render(w, t)
}
