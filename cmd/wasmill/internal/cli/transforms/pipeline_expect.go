package transforms

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/expected"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// maxDifferences limits the differences that 'pipeline test' prints without --json.
const maxDifferences = 20

// compare returns how the outputs of the samples differ from the file of --expect.
func (p *pipelineDryRun) compare(topic string, samples []*sample, decoder *schemas.Decoder) ([]string, error) {
	if p.expect == "" {
		return nil, nil
	}
	var got []expected.Output
	for i, s := range samples {
		for _, r := range s.outputs(topic) {
			if p.format != "ndjson" && r.topic != topic {
				continue
			}
			o := expected.Output{Input: i + 1, DryRunOutput: client.DryRunOutput{Topic: r.topic, Partition: r.partition}}
			if err := json.Unmarshal(recordObject(decoder.Readable(r.Record)), &o.Record); err != nil {
				return nil, err
			}
			got = append(got, o)
		}
	}
	for i := range p.want {
		if line := &p.want[i]; line.Topic == "" && p.format == "ndjson" {
			line.Topic = topic
		}
	}
	return expected.Differences(p.want, got), nil
}

// outputs returns the records that stay in the topic, followed by the routed ones.
func (s *sample) outputs(topic string) (all []routedSample) {
	for _, r := range s.own {
		all = append(all, routedSample{r, topic, s.partition})
	}
	return append(all, s.routed...)
}

func showDifferences(w io.Writer, file string, differences []string) {
	for _, text := range differences[:min(len(differences), maxDifferences)] {
		fmt.Fprintf(w, "%s: %s\n", file, display.EscapeControls(text))
	}
	if more := len(differences) - maxDifferences; more > 0 {
		fmt.Fprintf(w, "%s: and %d more; --json lists all\n", file, more)
	}
}

// failure returns the error with which the command ends, or nil.
func (p *pipelineDryRun) failure(samples []*sample, report *testReport) error {
	var reasons []string
	faulty := 0
	for _, s := range samples {
		if s.faulty {
			faulty++
		}
	}
	if p.strict && faulty > 0 {
		reasons = append(reasons, display.Plural(int64(faulty), "failed or rejected record"))
	}
	if p.strict && len(report.Warnings) > 0 {
		reasons = append(reasons, display.Plural(int64(len(report.Warnings)), "warning"))
	}
	if len(report.Differences) > 0 {
		reasons = append(reasons, display.Plural(int64(len(report.Differences)), "difference")+" from "+p.expect)
	}
	if len(reasons) == 0 {
		return nil
	}
	return fmt.Errorf("the test failed: %s", strings.Join(reasons, ", "))
}
