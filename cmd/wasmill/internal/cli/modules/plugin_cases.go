package modules

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/expected"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/sdk"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// casesFile is where a project has its cases.
const casesFile = "cases.json"

// pluginCase is a test of a module: a configuration, and what becomes of records; or that the configuration is refused.
type pluginCase struct {
	Name    string             `json:"name"`
	Config  json.RawMessage    `json:"config"`
	Place   string             `json:"place"`
	Limits  client.StageLimits `json:"limits"`
	Refused string             `json:"refused"` // a part of the error
	Records []caseRecord       `json:"records"`
	// Tables are the lookup tables that the module may read: the rows of each, by key.
	Tables map[string]map[string]json.RawMessage `json:"tables"`
}

// caseRecord is a record and what becomes of it. What is not given is not looked at.
type caseRecord struct {
	client.JSONRecord
	Becomes string            `json:"becomes"` // the verdict
	Message string            `json:"message"` // a part of it
	Outputs []expected.Record `json:"outputs"`
}

func (a commands) pluginTest() *cobra.Command {
	return a.projectCommand("test", "Build and test a project without a broker",
		`Build and test a project without a broker. The project's unit tests run first, followed by the
cases in `+casesFile+`. Each case runs records through the module as a broker would, and checks
the results.`,
		func(cmd *cobra.Command, p *sdk.Project) error {
			if err := p.RunBuild(cmd.Context(), a.Err); err != nil {
				return err
			}
			if err := p.RunTests(cmd.Context(), a.Err); err != nil {
				return err
			}
			file := p.Path(casesFile)
			text, err := textfile.Read(file)
			if err != nil {
				return err
			}
			var cases []pluginCase
			if err := cmdline.DecodeStrictly(text, &cases); err != nil { // a misspelled expectation must not pass
				return fmt.Errorf("%s: %w", file, err)
			}
			return a.withModule(cmd, p.Output(), func(c *client.Client, name string, version int) error {
				return a.runCases(cmd.Context(), c, client.Module{Name: name, Version: version}, cases)
			})
		})
}

// runCases tells of each case whether the module does what it says. The error counts those that fail.
func (a commands) runCases(ctx context.Context, c *client.Client, m client.Module, cases []pluginCase) error {
	type result struct {
		Name   string   `json:"name"`
		Faults []string `json:"faults,omitempty"`
	}
	results, failed := make([]result, len(cases)), 0
	for i := range cases {
		faults, err := cases[i].run(ctx, c, m)
		if err != nil {
			return err
		}
		if results[i] = (result{cases[i].Name, faults}); len(faults) > 0 {
			failed++
		}
	}
	err := a.Output(display.ListOf("cases", results), func(w io.Writer) error {
		for _, r := range results {
			word := "ok    "
			if len(r.Faults) > 0 {
				word = "FAILED"
			}
			if _, err := fmt.Fprintf(w, "%s  %s\n", word, strings.Join(append([]string{r.Name}, r.Faults...), "\n        ")); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && failed > 0 {
		err = fmt.Errorf("%d of %s failed", failed, display.Plural(int64(len(cases)), "case"))
	}
	return err
}

// run returns in what the module differs from the case.
func (t *pluginCase) run(ctx context.Context, c *client.Client, m client.Module) (faults []string, err error) {
	in := client.DryRun{Topic: "test", Place: t.Place, Config: t.Config, Limits: t.Limits, Records: []client.JSONRecord{{}}}
	if len(t.Records) > 0 {
		in.Records = in.Records[:0]
	}
	for _, r := range t.Records {
		in.Records = append(in.Records, r.JSONRecord)
	}
	var tables sampleTables
	var got *client.DryRunResult
	in.Tables, tables = caseTables(t.Tables)
	err = tables.with(ctx, c, func() (err error) {
		got, err = c.DryRunModule(ctx, m.Name, m.Version, in)
		return err
	})
	switch {
	case client.IsCode(err, errcode.InvalidPipeline) && t.Refused != "" && strings.Contains(err.Error(), t.Refused):
		return nil, nil
	case client.IsCode(err, errcode.InvalidPipeline):
		return []string{display.EscapeControls(err.Error())}, nil
	case err != nil:
		return nil, err
	case t.Refused != "":
		return []string{"the configuration is accepted"}, nil
	}
	for i, want := range t.Records {
		if fault := want.compare(&got.Verdicts[i]); fault != "" {
			faults = append(faults, fmt.Sprintf("record %d %s", i, fault))
		}
	}
	return faults, nil
}

// compare says how a verdict differs from what is wanted; empty when it does not.
func (r *caseRecord) compare(got *client.DryRunVerdict) string {
	if r.Becomes != "" && got.Verdict != r.Becomes || !strings.Contains(got.Message, r.Message) {
		return "is " + verdictText(got.Verdict, got.Message) + ", not " + verdictText(r.Becomes, r.Message)
	}
	if r.Outputs == nil {
		return ""
	}
	if len(got.Outputs) != len(r.Outputs) {
		return fmt.Sprintf("becomes %s, not %d", display.Plural(int64(len(got.Outputs)), "record"), len(r.Outputs))
	}
	for i, want := range r.Outputs {
		if fault := want.Compare(got.Outputs[i]); fault != "" {
			return fault
		}
	}
	return ""
}

func verdictText(verdict, message string) string {
	if message != "" {
		message = strconv.Quote(message)
	}
	return strings.TrimSpace(verdict + " " + message)
}
