package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/manifest"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/plan"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/apply/resource"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/expected"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/recordtext"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/schemas"
	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/recordjson"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// run is one execution of a test.
type run struct {
	*Trial
	*Test
	failures manifest.Problems
}

// Run runs a test after Validate has found no problems, and returns its failures.
//
// The set-up is built in dependency order. Each topic gets its input as soon as its pipeline exists, and each derivation
// finishes before the next is created. So a table is complete before a stage reads it.
func (t *Trial) Run(ctx context.Context, test *Test) (manifest.Problems, error) {
	r := &run{Trial: t, Test: test}
	if err := t.reset(ctx); err != nil {
		return nil, err
	}
	nodes, err := r.nodes(ctx)
	if err != nil {
		return nil, err
	}
	var derivations []string
	for _, n := range nodes {
		if !t.stored[n.Ref] {
			if err := t.store(ctx, n); err != nil {
				return nil, fmt.Errorf("%s: %w", n.Ref, err)
			}
		}
		guarded := slices.ContainsFunc(nodes, func(p *plan.Node) bool { return p.Kind == resource.KindPipeline && p.Name == n.Name })
		switch {
		case n.Kind == resource.KindPipeline, n.Kind == resource.KindTopic && !guarded:
			err = r.produce(ctx, n.Name)
		case n.Kind == resource.KindDerivation:
			derivations = append(derivations, n.Name)
			err = r.drain(ctx, derivations)
		}
		if err != nil || len(r.failures) > 0 {
			return r.failures, err
		}
	}
	for i := range test.Expect {
		if err := r.compare(ctx, i); err != nil {
			return nil, err
		}
	}
	return r.failures, nil
}

// nodes returns what the test names, and everything that is declared and could move its records.
func (r *run) nodes(ctx context.Context) ([]*plan.Node, error) {
	var roots []resource.Ref
	for _, n := range r.Plan.Nodes() {
		if slices.Contains([]string{resource.KindTopic, resource.KindPipeline, resource.KindDerivation}, n.Kind) {
			roots = append(roots, n.Ref)
		}
	}
	for _, need := range r.needs() {
		ref, _, err := r.Plan.Resolve(ctx, need)
		if err != nil {
			return nil, err
		}
		if roots = append(roots, ref); ref.Kind == resource.KindTopic {
			roots = append(roots, resource.Ref{Kind: resource.KindPipeline, Name: ref.Name})
		}
	}
	return r.Plan.Closure(ctx, roots, true)
}

// reset deletes all stages, and the topics that have records. Modules stay, so they are compiled only once.
func (t *Trial) reset(ctx context.Context) error {
	remove := func(kind string, del func(name string) error) error {
		for ref, stored := range t.stored {
			if stored && ref.Kind == kind {
				if err := del(ref.Name); err != nil {
					return err
				}
				delete(t.stored, ref)
			}
		}
		return nil
	}
	c := t.Broker
	err := errors.Join(
		remove(resource.KindDerivation, func(name string) error { return c.DeleteDerivation(ctx, name) }),
		remove(resource.KindQueue, func(name string) error { return c.DeleteQueue(ctx, name) }),
		remove(resource.KindView, func(name string) error { return c.DeleteView(ctx, name) }),
		remove(resource.KindPipeline, func(name string) error { return c.DeletePipeline(ctx, name) }),
	)
	if err != nil {
		return err
	}
	topics, err := c.Topics(ctx)
	for _, topic := range topics {
		if topic.Records > 0 && err == nil {
			delete(t.stored, resource.Ref{Kind: resource.KindTopic, Name: topic.Name})
			err = c.DeleteTopic(ctx, topic.Name)
		}
	}
	return err
}

// requiredSubjects returns the subjects that a topic requires; none for a view.
func (r *run) requiredSubjects(ctx context.Context, name string) (key, value string) {
	found, _ := r.Plan.Find(ctx, resource.Ref{Kind: resource.KindTopic, Name: name}) // nodes has resolved it
	if t, ok := found.(*resource.Topic); ok {
		return t.Subject(resource.KeySubject), t.Subject(resource.ValueSubject)
	}
	return "", ""
}

func (r *run) produce(ctx context.Context, topic string) error {
	for i, in := range r.Input {
		if in.Topic != topic {
			continue
		}
		key, value := r.requiredSubjects(ctx, topic)
		if in.Raw {
			key, value = "", ""
		}
		encoder, err := schemas.NewEncoder(ctx, r.Broker.Env, cmp.Or(in.KeySubject, key), cmp.Or(in.ValueSubject, value))
		if err != nil {
			return err
		}
		var rejections manifest.Problems
		for _, line := range in.lines {
			at := manifest.Position{File: in.file, Line: line.Number}
			parsed, err := recordtext.Parse(line.JSONRecord)
			if err = cmp.Or(err, encoder.Encode(&parsed.Record)); err != nil {
				r.failures.Add(at, "cannot encode the record: %v", err)
			} else if reason, err := r.send(ctx, topic, &parsed.Record); err != nil {
				return err
			} else if reason != "" {
				rejections.Add(at, "the record was rejected: %s", reason)
			}
		}
		if len(rejections) != in.Rejected {
			r.failures.Add(r.entry.At(fmt.Sprintf("input/%d/rejected", i)), "%s rejected %d of the records, not %d",
				topic, len(rejections), in.Rejected)
			r.failures = append(r.failures, rejections...)
		}
	}
	return nil
}

func recordJSON(r *record.Record) []byte {
	return append(recordjson.AppendContents([]byte{'{'}, r), '}')
}

// send produces one record, and returns the reason if it is rejected.
func (r *run) send(ctx context.Context, topic string, rec *record.Record) (reason string, err error) {
	result, err := r.Broker.ProduceNDJSON(ctx, topic, client.AnyPartition, recordJSON(rec))
	if result != nil && len(result.Rejected) > 0 {
		return cmp.Or(result.Rejected[0].Message, "no reason given"), nil
	}
	if _, message, refused := resource.Refusal(err); refused {
		return message, nil
	}
	return "", err
}

// drain waits until the derivations have read all records of their sources.
func (r *run) drain(ctx context.Context, derivations []string) error {
	deadline := time.Now().Add(max(r.Broker.Env.Timeout, time.Minute))
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	// A derivation can write to the source of one that was checked before it. Two equal rounds rule that out.
	for previous := int64(-1); ; {
		total, waiting := int64(0), ""
		for _, name := range derivations {
			d, err := r.Broker.Derivation(ctx, name)
			if err != nil {
				return err
			}
			if d.PauseReason != "" {
				r.failures.Add(r.entry.At(""), "derivation %s has paused itself: %s", name, d.PauseReason)
				return nil
			}
			source, err := r.Broker.Topic(ctx, d.Topic)
			if err != nil {
				return err
			}
			progress := append(d.Progress, api.DerivationProgress{NextOffset: -1})[0]
			if total += progress.NextOffset; progress.NextOffset < source.State[0].HighWatermark {
				waiting = strings.TrimSuffix(fmt.Sprintf("derivation %s did not finish: %s", name, progress.Error), ": ")
			}
		}
		switch {
		case waiting == "" && total == previous:
			return nil
		case time.Now().After(deadline):
			r.failures.Add(r.entry.At(""), "%s", cmp.Or(waiting, "the derivations did not finish"))
			return nil
		}
		previous = total
		select {
		case <-poll.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (r *run) compare(ctx context.Context, index int) error {
	want, at := r.Expect[index], r.entry.At(fmt.Sprintf("expect/%d", index))
	key, value := r.requiredSubjects(ctx, want.Topic)
	decoder := schemas.NewDecoder(ctx, r.Broker.Env)
	consumer, err := client.NewConsumer(ctx, r.Broker.Client, client.ConsumerOptions{Topic: want.Topic, End: client.Latest})
	var got []expected.Output
	for err == nil {
		_, err = consumer.Poll(ctx, func(c *client.ConsumedRecord) error {
			rec := &record.Record{Key: c.Key, Value: c.Value, Headers: c.Headers, Timestamp: c.Timestamp}
			if want.Decode || key+value != "" {
				rec = decoder.Readable(*rec)
			}
			got = append(got, expected.Output{Input: len(got) + 1, DryRunOutput: client.DryRunOutput{Topic: want.Topic}})
			return json.Unmarshal(recordJSON(rec), &got[len(got)-1].Record)
		})
	}
	if _, message, refused := resource.Refusal(err); refused {
		r.failures.Add(at, "cannot read %s: %s", want.Topic, message)
		return nil
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	for _, d := range expected.Mismatches(want.lines, got) {
		switch {
		case d.Want == nil:
			r.failures.Add(at, "%s has the unexpected record %s", want.Topic, expected.Shown(d.Got.Record))
		case d.Got == nil:
			r.failures.Add(manifest.Position{File: want.file, Line: d.Want.Number}, "%s lacks the record %s", want.Topic, &d.Want.Record)
		default:
			r.failures.Add(manifest.Position{File: want.file, Line: d.Want.Number}, "the record %s", d.Want.Compare(d.Got.DryRunOutput))
		}
	}
	return nil
}
