package transforms

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/completion"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/exit"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/expected"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/topicread"
	"github.com/wasmill/wasmill/core/record"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// pipelineDryRun is the command 'pipeline test'.
type pipelineDryRun struct {
	app      *env.Env
	stages   stageFlags
	input    string
	format   string
	last     int
	subjects schemas.SubjectFlags
	strict   bool
	expect   string
	want     []expected.Line // the content of that file
}

// testReport is the output of --json.
type testReport struct {
	Records     []sampleReport `json:"records"`
	Warnings    []string       `json:"warnings,omitempty"`
	Differences []string       `json:"differences,omitempty"`
}

func (a commands) pipelineTest() *cobra.Command {
	p := &pipelineDryRun{app: a.Env}
	cmd := &cobra.Command{
		Use:   "test TOPIC",
		Short: "Show what a write pipeline would do to sample records",
		Long: `Run sample records through all stages of a write pipeline and show the differences. Nothing is written.
The stages are the topic's, unless you specify others. The records are lines of standard input, or the
topic's newest records. Keys and values that have a registered schema are shown as JSON. Stage
capabilities are not checked.

With --strict, the exit code is 1 if a stage fails on or rejects a record, or if there is a warning.

With --expect, it is 1 unless the output matches a file, in order. The file has the --format of the input.
With lines, it lists the values that stay in the topic. With ndjson, it lists all records, routed ones with
their "topic"; only the members that a line has are compared. White space, member order and the spelling
of numbers in JSON do not matter.
` + stageHelp,
		Example: `  echo 'write to ann@example.org' | wasmill pipeline test orders
  wasmill pipeline test orders --last 100 --stage pii --stage check@3
  echo 'write to [email]' > expected.txt
  echo 'write to ann@example.org' | wasmill pipeline test orders --stage pii --strict --expect expected.txt
  wasmill pipeline test orders --file pipeline.yaml --input samples.ndjson --format ndjson --json`,
		Args:              cmdline.Args(1, 1),
		ValidArgsFunction: a.Arguments(completion.Topics),
		RunE:              func(cmd *cobra.Command, given []string) error { return p.run(cmd, given[0]) },
	}
	p.stages.register(cmd, a.Env)
	p.subjects.Register(cmd)
	cmd.Flags().StringVar(&p.input, "input", "-", "file with one record per line, - for standard input")
	cmd.Flags().StringVar(&p.format, "format", "lines", "format of --input and --expect: lines (values) or ndjson (as for produce)")
	cmd.Flags().IntVar(&p.last, "last", 0, "use this many of the topic's newest records as the input")
	cmd.Flags().BoolVar(&p.strict, "strict", false, "fail if a stage fails on or rejects a record, or if there is a warning")
	cmd.Flags().StringVar(&p.expect, "expect", "", "file with the expected output; fail if the output differs")
	completion.Values(cmd, "format", "lines", "ndjson")
	return cmd
}

func (p *pipelineDryRun) checkFlags(cmd *cobra.Command) error {
	switch flags := cmd.Flags(); {
	case flags.Changed("last") && (p.last < 1 || flags.Changed("input") || flags.Changed("format") && p.expect == ""):
		return exit.Usagef(cmd, "--last must be positive, and excludes --input and --format")
	case p.last > 0 && p.subjects != (schemas.SubjectFlags{}):
		return exit.Usagef(cmd, "--last uses the records as they are stored: omit --key-subject and --value-subject")
	case p.format != "lines" && p.format != "ndjson":
		return exit.Usagef(cmd, "--format must be lines or ndjson")
	case p.last == 0 && p.input == "-" && p.stages.file == "-":
		return exit.Usagef(cmd, "only one of --file and --input can be standard input")
	case flags.Changed("expect") && (p.expect == "" || p.expect == "-"):
		return exit.Usagef(cmd, "--expect must name a file")
	}
	return nil
}

func (p *pipelineDryRun) run(cmd *cobra.Command, topic string) (err error) {
	if err := p.checkFlags(cmd); err != nil {
		return err
	}
	if p.expect != "" {
		text, err := cmdline.ReadFile(p.expect, nil)
		if err == nil {
			p.want, err = expected.Parse(text, p.format == "ndjson")
		}
		if err != nil {
			return exit.Usagef(cmd, "--expect %s: %w", p.expect, err)
		}
	}
	var spec client.DerivationSpec
	if p.stages.given() {
		if spec, err = p.stages.read(cmd, p.app.In); err != nil {
			return err
		}
	}
	var samples []*sample
	if p.last == 0 {
		if samples, err = p.readSamples(); err != nil {
			return exit.Usagef(cmd, "--input: %w", err)
		}
	}
	return p.app.WithClient(func(c *client.Client) error {
		ctx := cmd.Context()
		if spec.Stages == nil {
			current, err := c.Pipeline(ctx, topic)
			if err != nil {
				return exit.PipelineHint(topic, err)
			}
			spec.Stages = current.Stages
		}
		if p.last > 0 {
			samples, err = p.newestSamples(ctx, c, topic)
		} else {
			err = p.encodeSamples(ctx, samples)
		}
		if err != nil {
			return err
		}
		stages := &chain{client: c, topic: topic, stages: spec.Stages}
		if err := stages.run(ctx, cmd, samples); err != nil {
			return err
		}
		return p.report(ctx, stages, samples)
	})
}

func (p *pipelineDryRun) report(ctx context.Context, stages *chain, samples []*sample) (err error) {
	decoder := schemas.NewDecoder(ctx, p.app)
	report := &testReport{Records: sampleReports(stages.topic, samples), Warnings: stages.warnings}
	if report.Differences, err = p.compare(stages.topic, samples, decoder); err != nil {
		return err
	}
	defer printWarnings(p.app.Err, report.Warnings)
	err = p.app.Output(report, func(w io.Writer) error {
		defer showDifferences(w, p.expect, report.Differences)
		return showSamples(w, samples, decoder)
	})
	return cmp.Or(err, p.failure(samples, report))
}

func (p *pipelineDryRun) readSamples() (samples []*sample, err error) {
	text, err := cmdline.ReadFile(p.input, p.app.In)
	if err != nil {
		return nil, err
	}
	reader := recordtext.NewReader()
	for number, line := range recordtext.Lines(text) {
		in := recordtext.Input{Record: record.Record{Value: line, Timestamp: recordtext.Now()}}
		if p.format == "ndjson" {
			if in, err = reader.Read(line, number); err != nil {
				return nil, err
			}
		}
		in.Headers = slices.Clone(in.Headers) // the reader reuses the list
		samples = append(samples, &sample{Record: in.Record, partition: max(in.Partition, 0)})
	}
	if len(samples) == 0 {
		return nil, errors.New("there are no records")
	}
	return samples, nil
}

func (p *pipelineDryRun) encodeSamples(ctx context.Context, samples []*sample) error {
	encoder, err := p.subjects.Encoder(ctx, p.app)
	if err != nil {
		return err
	}
	for i, s := range samples {
		if err := encoder.Encode(&s.Record); err != nil {
			return fmt.Errorf("record %d: %w", i+1, err)
		}
	}
	return nil
}

func (p *pipelineDryRun) newestSamples(ctx context.Context, c *client.Client, topic string) ([]*sample, error) {
	records, _, err := topicread.Newest(ctx, c, client.ConsumerOptions{Topic: topic}, topicread.Tail{Count: p.last})
	if err != nil {
		return nil, err
	}
	if len(records) == 0 {
		return nil, fmt.Errorf("topic %s has no records; provide samples on standard input", topic)
	}
	var samples []*sample
	for _, r := range records {
		rec := record.Record{Timestamp: r.Timestamp, Key: r.Key, Value: r.Value, Headers: r.Headers}
		samples = append(samples, &sample{Record: rec, partition: r.Partition})
	}
	return samples, nil
}

// sampleReport is a sample in the output of --json.
type sampleReport struct {
	Verdict string          `json:"verdict"`
	Notes   []string        `json:"notes,omitempty"`
	Input   json.RawMessage `json:"input"`
	Outputs []sampleOutput  `json:"outputs,omitempty"`
}

type sampleOutput struct {
	Topic  string          `json:"topic"`
	Record json.RawMessage `json:"record"`
}

func sampleReports(topic string, samples []*sample) (reports []sampleReport) {
	for _, s := range samples {
		report := sampleReport{Verdict: s.verdict(), Notes: s.notes, Input: recordObject(&s.Record)}
		for _, r := range s.outputs(topic) {
			report.Outputs = append(report.Outputs, sampleOutput{r.topic, recordObject(&r.Record)})
		}
		reports = append(reports, report)
	}
	return reports
}

// showSamples prints a diff of every sample that is not simply kept, and a summary.
func showSamples(w io.Writer, samples []*sample, decoder *schemas.Decoder) error {
	counts := map[string]int{}
	for i, s := range samples {
		verdict := s.verdict()
		if counts[verdict]++; verdict == "kept" && len(s.notes)+len(s.routed) == 0 {
			continue
		}
		fmt.Fprintf(w, "record %d: %s\n", i+1, verdict)
		for _, note := range s.notes {
			fmt.Fprintf(w, "  %s\n", display.EscapeControls(note))
		}
		form := diffForm(s)
		show := func(r *record.Record) string { return form(decoder.Readable(*r)) }
		fmt.Fprintf(w, "- %s\n", show(&s.Record))
		for k := range s.own {
			fmt.Fprintf(w, "+ %s\n", show(&s.own[k]))
		}
		for _, r := range s.routed {
			fmt.Fprintf(w, "+ to %s: %s\n", r.topic, show(&r.Record))
		}
		fmt.Fprintln(w)
	}
	var parts []string
	for _, verdict := range []string{"kept", "changed", "routed", "held", "dropped", "rejected"} {
		if counts[verdict] > 0 {
			parts = append(parts, fmt.Sprint(counts[verdict], " ", verdict))
		}
	}
	_, err := fmt.Fprintf(w, "%s: %s; nothing was written\n", display.Plural(int64(len(samples)), "record"), strings.Join(parts, ", "))
	return err
}

// diffForm shows only values if they are text and nothing else differs in the topic; otherwise whole records.
func diffForm(s *sample) func(*record.Record) string {
	rest := func(r record.Record) string {
		r.Value = nil
		return string(recordObject(&r))
	}
	values := true
	for _, r := range append([]record.Record{s.Record}, s.own...) {
		values = values && rest(r) == rest(s.Record)
	}
	return func(r *record.Record) string {
		if values && r.Value != nil && utf8.Valid(r.Value) {
			return display.EscapeControls(string(r.Value))
		}
		return display.EscapeControls(string(recordObject(r)))
	}
}
