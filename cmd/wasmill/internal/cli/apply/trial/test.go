package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/plan"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/expected"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
)

// Section holds the tests of a manifest.
var Section = manifest.Section{Name: "tests", Doc: "Tests, which run on a temporary broker.", Type: reflect.TypeFor[Test]()}

// Test writes records to an empty set-up, and compares the content of topics and views with the expected records.
type Test struct {
	Name   string   `json:"name" manifest:"required"`
	Input  []Input  `json:"input" manifest:"required" doc:"The records to produce, including the rows of tables, and steps that advance time."`
	Expect []Output `json:"expect"`

	entry *manifest.Entry
}

// Records are the records of one topic.
type Records struct {
	Topic  string            `json:"topic"`
	Inline []json.RawMessage `json:"records" doc:"Records with key, value, headers, timestamp and partition, as in 'produce --format ndjson'."`
	File   string            `json:"file" doc:"An NDJSON file with the records, relative to this manifest."`

	lines []expected.Line
	file  string // that the line numbers refer to
}

// Input is records to produce, or a step that advances time.
type Input struct {
	Records
	KeySubject   string `json:"key_subject" doc:"Encodes the keys. Default: the subject that the topic requires."`
	ValueSubject string `json:"value_subject" doc:"Encodes the values. Default: the subject that the topic requires."`
	Raw          bool   `json:"raw" doc:"Do not encode with the subjects that the topic requires."`
	Rejected     int    `json:"rejected" doc:"How many of the records must be rejected."`
	Advance      string `json:"advance" doc:"Instead of records: the event time that passes in all inputs, such as 10m."`

	advance time.Duration
}

// Output is the complete content of a topic or view.
type Output struct {
	Records
	Decode bool `json:"decode" doc:"Compare keys and values that have a schema as JSON. Implied if the topic requires a schema."`
}

// LoadTests checks the tests among entries and reads their files.
func LoadTests(entries []*manifest.Entry) (tests []*Test, problems manifest.Problems) {
	first := map[string]manifest.Position{}
	for _, e := range entries {
		t, ok := e.Value.(*Test)
		if !ok || e.Invalid {
			continue
		}
		t.entry, tests = e, append(tests, t)
		if at, duplicate := first[t.Name]; duplicate {
			problems.Add(e.At("name"), "test %q is already declared at %s; rename one of them", t.Name, at)
		}
		first[t.Name] = e.At("name")
		rejects := false
		for i := range t.Input {
			t.Input[i].load(e, fmt.Sprintf("input/%d/", i), &problems)
			rejects = rejects || t.Input[i].Rejected > 0
		}
		for i := range t.Expect {
			t.Expect[i].load(e, fmt.Sprintf("expect/%d/", i), &problems)
		}
		if len(t.Expect) == 0 && !rejects {
			problems.Add(e.At(""), "test %q checks nothing; add expect, or rejected to an input", t.Name)
		}
	}
	return tests, problems
}

func (in *Input) load(e *manifest.Entry, path string, problems *manifest.Problems) {
	if in.Advance == "" {
		in.Records.load(e, path, problems)
		return
	}
	if !reflect.DeepEqual(*in, Input{Advance: in.Advance}) {
		problems.Add(e.At(path), "advance is a step of its own; move the other keys to another item")
	}
	var err error
	if in.advance, err = cmdline.ParseDuration(in.Advance); err != nil {
		problems.Add(e.At(path+"advance"), "advance must be a duration such as 90s, 10m or 1d, not %q", in.Advance)
	}
}

func (r *Records) load(e *manifest.Entry, path string, problems *manifest.Problems) {
	if r.Topic == "" {
		problems.Add(e.At(path), `the key "topic" is missing`)
	}
	if (r.Inline == nil) == (r.File == "") {
		problems.Add(e.At(path), "specify exactly one of records and file")
		return
	}
	add := func(at manifest.Position, text []byte) {
		lines, err := expected.Parse(text, true)
		if err != nil {
			problems.Add(at, "%s", strings.TrimPrefix(err.Error(), "line 1: "))
			return
		}
		for _, line := range lines {
			line.Number = at.Line
			r.lines, r.file = append(r.lines, line), at.File
		}
	}
	for i, text := range r.Inline {
		add(e.At(fmt.Sprintf("%srecords/%d", path, i)), text)
	}
	if r.File == "" {
		return
	}
	text, err := e.ReadFile(r.File)
	if err != nil {
		problems.Add(e.At(path+"file"), "cannot read %s: %v", r.File, err)
	}
	for number, line := range recordtext.Lines(manifest.NormalizeText(text)) {
		add(manifest.Position{File: e.Path(r.File), Line: number}, line)
	}
}

// needs lists the resources that the test names.
func (t *Test) needs() (needs []resource.Need) {
	add := func(kind, orKind, name, path string) {
		needs = append(needs, resource.Need{Ref: resource.Ref{Kind: kind, Name: name}, OrKind: orKind, Path: path})
	}
	for i, in := range t.Input {
		if in.Topic == "" {
			continue
		}
		add(resource.KindTopic, "", in.Topic, fmt.Sprintf("input/%d/topic", i))
		for key, subject := range map[string]string{"key_subject": in.KeySubject, "value_subject": in.ValueSubject} {
			if subject != "" {
				add(resource.KindSchema, "", subject, fmt.Sprintf("input/%d/%s", i, key))
			}
		}
	}
	for i, out := range t.Expect {
		if out.Topic != "" {
			add(resource.KindTopic, resource.KindView, out.Topic, fmt.Sprintf("expect/%d/topic", i))
		}
	}
	return needs
}

// CheckTests returns the references of tests that a plan cannot resolve.
func CheckTests(ctx context.Context, p *plan.Plan, tests []*Test) (problems manifest.Problems, err error) {
	for _, t := range tests {
		for _, need := range t.needs() {
			if _, r, err := p.Resolve(ctx, need); err != nil {
				return nil, err
			} else if r == nil {
				problems.Add(t.entry.At(need.Path), "test %q needs %s", t.Name, p.Missing(ctx, need.Ref))
			}
		}
	}
	return problems, nil
}
