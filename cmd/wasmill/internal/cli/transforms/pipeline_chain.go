package transforms

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/cmdline"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordjson"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// chainBatch limits the records of one dry run.
const chainBatch = 200

// sample is an input record of 'pipeline test' and its outcome.
type sample struct {
	record.Record
	partition int32
	own       []record.Record // what the stages so far have left in the topic
	routed    []routedSample
	rejected  bool
	held      bool     // a stage took it into its state
	faulty    bool     // a stage failed on it or rejected it, whatever on_error made of that
	notes     []string // rejections and failures
}

type routedSample struct {
	record.Record
	topic     string
	partition int32 // -1: by key
}

// verdict names the outcome as a dry run would.
func (s *sample) verdict() string {
	switch {
	case s.rejected:
		return "rejected"
	case len(s.own) == 1 && bytes.Equal(recordObject(&s.own[0]), recordObject(&s.Record)):
		return "kept"
	case len(s.own) > 0:
		return "changed"
	case len(s.routed) > 0:
		return "routed"
	case s.held:
		return "held"
	}
	return "dropped"
}

// chain runs a write pipeline as a series of dry runs: each stage gets what the previous one left in the topic.
type chain struct {
	client *client.Client
	topic  string
	stages []client.Stage

	warnings []string
}

// pending is a record on its way to a stage.
type pending struct {
	record.Record
	source *sample
}

func (c *chain) run(ctx context.Context, cmd *cobra.Command, samples []*sample) error {
	for _, s := range samples {
		s.own = []record.Record{s.Record}
	}
	for i, stage := range c.stages {
		name, version, err := cmdline.ModuleRef(cmd, moduleName(stage))
		if err != nil {
			return err
		}
		byPartition := map[int32][]pending{}
		for _, s := range samples {
			for _, r := range s.own {
				byPartition[s.partition] = append(byPartition[s.partition], pending{r, s})
			}
			s.own = nil
		}
		if len(byPartition) == 0 { // the stage must still accept its configuration
			byPartition[0] = []pending{{source: new(sample)}}
		}
		for _, partition := range slices.Sorted(maps.Keys(byPartition)) {
			for batch := range slices.Chunk(byPartition[partition], chainBatch) {
				if err := c.runStage(ctx, i, client.Module{Name: name, Version: version}, batch); err != nil {
					return fmt.Errorf("stage %d: %w", i, err)
				}
			}
		}
	}
	return nil
}

func (c *chain) runStage(ctx context.Context, index int, m client.Module, batch []pending) error {
	stage := c.stages[index]
	in := client.DryRun{
		Topic: c.topic, Partition: batch[0].source.partition, Config: stage.Config, OnError: stage.OnError,
		DeadLetterTopic: stage.DeadLetterTopic, Limits: stage.Limits, Decode: stage.Decode, Position: c.position(index),
		Encode: stage.Encode, SchemaID: stage.SchemaID, Tables: stage.Tables,
	}
	for i := range batch {
		r, err := exactRecord(&batch[i].Record)
		if err != nil {
			return err
		}
		in.Records = append(in.Records, r)
	}
	res, err := c.client.DryRunModule(ctx, m.Name, m.Version, in)
	if err != nil {
		return err
	}
	if len(res.Verdicts) != len(batch) {
		return fmt.Errorf("the broker returned %d verdicts for %d records", len(res.Verdicts), len(batch))
	}
	for _, text := range res.Warnings {
		if text = fmt.Sprintf("stage %d (%s): %s", index, res.Module, text); !slices.Contains(c.warnings, text) {
			c.warnings = append(c.warnings, text)
		}
	}
	for i, v := range res.Verdicts {
		if err := c.apply(index, res, v, batch[i].source); err != nil {
			return err
		}
	}
	return nil
}

// position returns client.DryRun.Position for a stage.
func (c *chain) position(index int) string {
	switch {
	case len(c.stages) == 1:
		return ""
	case index == 0:
		return "first"
	case index == len(c.stages)-1:
		return "last"
	}
	return "middle"
}

// apply adds a verdict to the sample that its record comes from. A rejection discards all outputs of the sample.
func (c *chain) apply(index int, res *client.DryRunResult, v client.DryRunVerdict, s *sample) error {
	if s.rejected {
		return nil
	}
	stage := c.stages[index]
	isDeadLetter := func(o client.DryRunOutput) bool { return o.Topic == stage.DeadLetterTopic }
	note := func(text string) {
		s.faulty = true
		s.notes = append(s.notes, fmt.Sprintf("stage %d (%s): %s", index, res.Module, text))
	}
	s.held = s.held || v.Held
	if v.Failed {
		note("failed: " + v.Message)
	} else if v.Message != "" || v.Verdict == "rejected" || slices.ContainsFunc(v.Outputs, isDeadLetter) {
		note(fmt.Sprintf("%s (code %d)", v.Message, v.Code))
	}
	if v.Verdict == "rejected" {
		s.rejected, s.own, s.routed = true, nil, nil
	}
	allowed := metadata.Stage{Routes: stage.Routes}
	for _, o := range v.Outputs {
		parsed, err := recordtext.Parse(o.Record)
		switch {
		case err != nil:
			return err
		case o.Topic == c.topic && o.Partition < 0:
			s.own = append(s.own, parsed.Record)
			continue
		case o.Topic != c.topic && o.Topic != stage.DeadLetterTopic && !allowed.MayRoute(o.Topic):
			note(fmt.Sprintf("would fail: topic %s is not in the stage's routes", o.Topic))
		case slices.Contains(res.MissingTopics, o.Topic):
			note(fmt.Sprintf("would fail: topic %s does not exist", o.Topic))
		}
		s.routed = append(s.routed, routedSample{parsed.Record, o.Topic, o.Partition})
	}
	return nil
}

// recordObject is a record as a JSON object.
func recordObject(r *record.Record) json.RawMessage {
	return append(recordjson.AppendContents([]byte{'{'}, r), '}')
}

// exactRecord encodes keys and values as Base64, because the client's encoder would change embedded JSON.
func exactRecord(r *record.Record) (out client.JSONRecord, err error) {
	err = json.Unmarshal(recordObject(r), &out)
	if len(r.Key) > 0 {
		out.Key, out.KeyB64 = nil, r.Key
	}
	if len(r.Value) > 0 {
		out.Value, out.ValueB64 = nil, r.Value
	}
	return out, err
}
