package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// jobHost is a peer that runs jobs.
type jobHost interface {
	peer
	// deploy creates the topics and starts the processing. The input topic names the other resources. The caller
	// closes d even if deploy fails.
	deploy(ctx context.Context, j job, input topic, d *deployment) error
	// sender is a producer that partitions by key. It reports failed records to fail.
	sender(ctx context.Context, j job, topic string, fail func(error)) (sender, error)
	// follow passes all committed records of a topic to each until ctx ends or each fails.
	follow(ctx context.Context, topic string, each func(key, value []byte) error) error
}

// sender may retain keys and values.
type sender interface {
	sendKeyed(ctx context.Context, key, value []byte) error
	close(ctx context.Context) error
}

// deployment is a job that runs on one peer.
type deployment struct {
	outputs []string         // topics
	pids    []int            // brokers and applications
	brokers []*launch.Broker // of Wasmill
	purges  []func(context.Context) error
	undo    []func(context.Context) error
}

// purge deletes the records of the input and the outputs, unless they are tables. All results must have been read.
func (d *deployment) purge(ctx context.Context) (err error) {
	for _, purge := range d.purges {
		err = errors.Join(err, purge(ctx))
	}
	return err
}

// close removes the resources in the reverse order of their creation.
func (d *deployment) close(ctx context.Context) (err error) {
	for _, undo := range slices.Backward(d.undo) {
		err = errors.Join(err, undo(ctx))
	}
	return err
}

// topicAdmin manages the topics of a peer.
type topicAdmin struct {
	create, purge, remove func(context.Context, topic) error
}

// createTopics creates the input and output topics. With inPlace, the input topic is also the first output.
func (d *deployment) createTopics(ctx context.Context, a topicAdmin, j job, input topic, inPlace bool) error {
	input.compact = j.query != nil
	topics := []topic{input}
	if inPlace {
		d.outputs = []string{input.name}
	}
	for len(d.outputs) < j.outputs {
		t := input
		t.name = fmt.Sprintf("%s-out-%d", input.name, len(d.outputs))
		topics, d.outputs = append(topics, t), append(d.outputs, t.name)
	}
	for _, t := range topics {
		if err := a.create(ctx, t); err != nil {
			return err
		}
		d.undo = append(d.undo, func(ctx context.Context) error { return a.remove(ctx, t) })
		if !t.compact {
			d.purges = append(d.purges, func(ctx context.Context) error { return a.purge(ctx, t) })
		}
	}
	return nil
}

func (w *wasmill) deploy(ctx context.Context, j job, input topic, d *deployment) error {
	d.pids, d.brokers = w.pids(input), w.cluster.Brokers
	admin := topicAdmin{w.create, w.purge, w.remove}
	if err := d.createTopics(ctx, admin, j, input, !j.derived); err != nil || j.stages == nil {
		return err
	}
	if err := d.createTable(ctx, w, admin, j, input); err != nil {
		return err
	}
	if err := w.registerFor(ctx, input.name, j.schema); err != nil {
		return err
	}
	stages := j.stages(d.outputs)
	for _, s := range stages {
		wasm, err := moduleOf(ctx, s.Module)
		if err != nil {
			return err
		}
		if _, err := w.Client.PutModule(ctx, s.Module, wasm); err != nil {
			return err
		}
	}
	if !j.derived {
		if _, err := w.Client.SetPipeline(ctx, input.name, stages); err != nil {
			return err
		}
		d.undo = append(d.undo, func(ctx context.Context) error { return w.Client.DeletePipeline(ctx, input.name) })
		return nil
	}
	spec := client.DerivationSpec{Topic: input.name, Output: d.outputs[0], Stages: stages}
	if _, err := w.Client.PutDerivation(ctx, input.name, spec); err != nil {
		return err
	}
	d.undo = append(d.undo, func(ctx context.Context) error { return w.Client.DeleteDerivation(ctx, input.name) })
	return nil
}

// registerFor gives a topic a schema, unless that is nil. Those with lower ids are registered first.
func (w *wasmill) registerFor(ctx context.Context, topic string, schema *eventSchema) error {
	if schema == nil {
		return nil
	}
	for _, earlier := range eventSchemas[:schema.id-1] {
		if err := w.register(ctx, earlier.language, earlier); err != nil {
			return err
		}
	}
	return w.register(ctx, topic+"-value", schema)
}

// register stores a schema, which must get the id that the events have.
func (w *wasmill) register(ctx context.Context, subject string, schema *eventSchema) error {
	body := fmt.Sprintf(`{"schemaType":%q,"schema":%q}`, schema.language, schema.text)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, w.URL+"/subjects/"+subject+"/versions", strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var registered struct {
		ID      int
		Message string
	}
	if err = json.NewDecoder(resp.Body).Decode(&registered); err == nil && registered.ID != schema.id {
		err = fmt.Errorf("register %s: got id %d, want %d: %s", subject, registered.ID, schema.id, registered.Message)
	}
	return err
}

func (l listener) deploy(ctx context.Context, j job, input topic, d *deployment) error {
	return l.brokers.deploy(ctx, j, input, d)
}

func (k *kafka) deploy(ctx context.Context, j job, input topic, d *deployment) error {
	d.pids = k.pids(input)
	admin := topicAdmin{k.createEmpty, k.purge, k.remove}
	if err := d.createTopics(ctx, admin, j, input, j.streams == ""); err != nil || j.streams == "" {
		return err
	}
	if err := d.createTable(ctx, k, admin, j, input); err != nil {
		return err
	}
	state := filepath.Join(filepath.Dir(k.nodes[0].Data), "streams-"+j.name)
	args := append([]string{j.streams, k.nodes[0].Address, state, input.name}, d.outputs...)
	if j.schema != nil {
		args = append(args, j.schema.text)
	}
	start := startStreams
	if j.python {
		start = startPython
	}
	app, err := start(ctx, k.tools, state, args)
	if err != nil {
		return err
	}
	d.pids = append(d.pids, app.Pid())
	d.undo = append(d.undo, func(context.Context) error { return app.Stop() })
	return nil
}
