package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

const pollEvery = 50 * time.Millisecond

// session is the broker of one run.
type session struct {
	*launch.Broker
	binary, dir string
}

// object is a part of a manifest.
type object = map[string]any

func (s *session) command(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, s.binary, append(args, "--server", s.URL)...).CombinedOutput(); err != nil {
		return fmt.Errorf("wasmill %s: %w: %s", args[0], err, bytes.TrimSpace(out))
	}
	return nil
}

func (s *session) apply(ctx context.Context, manifest object) error {
	file := filepath.Join(s.dir, "manifest.yaml")
	text, err := json.Marshal(manifest)
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		return err
	}
	return s.command(ctx, "apply", "--no-trial", "-f", file)
}

// create adds topics with one partition. It also compiles a plugin, so that the job does not.
func (s *session) create(ctx context.Context, plugin string, topics ...string) error {
	for _, name := range topics {
		if _, err := s.Client.CreateTopic(ctx, client.TopicSpec{Name: name, Partitions: 1}); err != nil {
			return err
		}
	}
	return s.command(ctx, "module", "push", "--builtin", plugin)
}

// fill writes records whose timestamps are a step apart, and end in the past.
func (s *session) fill(ctx context.Context, topic string, count int, step time.Duration, key func(n int) string) error {
	p, err := client.NewProducer(ctx, s.Client, client.ProducerOptions{Topic: topic, KeepTimestamps: true})
	if err != nil {
		return err
	}
	first := time.Now().Truncate(24 * time.Hour).Add(-48 * time.Hour)
	for n := 0; n < count && err == nil; n++ {
		r := client.Record{Key: []byte(key(n)), Value: fmt.Appendf(nil, `{"n":%d}`, n), Timestamp: first.Add(time.Duration(n) * step).UnixMilli()}
		err = p.SendTo(ctx, 0, r, nil)
	}
	return errors.Join(err, p.Close(ctx))
}

// derive creates a derivation with one stage and the name of its output. It returns when that has read some number of records.
func (s *session) derive(ctx context.Context, spec client.DerivationSpec, plugin, config string, records int) error {
	spec.Stages, spec.IdleTimeoutMS = []client.Stage{{Module: plugin, Config: json.RawMessage(config)}}, client.IdleTimeoutOff
	d, err := s.Client.PutDerivation(ctx, spec.Output, spec)
	for ; err == nil; d, err = s.Client.Derivation(ctx, spec.Output) {
		var read int64
		for _, p := range d.Progress {
			read += p.NextOffset
		}
		if d.Paused {
			return errors.New(d.PauseReason)
		} else if read >= int64(records) {
			return nil
		}
		time.Sleep(pollEvery)
	}
	return err
}
