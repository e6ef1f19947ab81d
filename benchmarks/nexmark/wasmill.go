package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// wasmill is a cluster that runs queries.
type wasmill struct {
	launch.Cluster
	partitions int
}

// startWasmill starts brokers and creates the input topics. They end with ctx at the latest.
func startWasmill(ctx context.Context, o launch.Options, brokers, partitions int) (*wasmill, error) {
	if err := os.CopyFS(filepath.Join(o.DataDir, "manifests"), manifests); err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(o.DataDir, "wasmill.log"))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = log.Close() }) // only the brokers write to it
	w := &wasmill{partitions: partitions}
	o.Log, o.Args = log, append([]string{"--log-level", "warn"}, o.Args...)
	w.Options = o
	if brokers > 1 { // a restarted broker needs its old addresses
		w.Network = launch.LoopbackNetwork()
		w.Args = func(i int) []string { return []string{"--kafka", fmt.Sprintf("%s.%d:9092", w.Network, i+1)} }
	}
	if err := w.Grow(ctx, brokers); err != nil {
		return nil, err
	}
	if err := w.AwaitReplicas(ctx, w.Brokers[0].Client); err != nil {
		return nil, err
	}
	return w, w.apply(ctx, "topics.yaml")
}

func (w *wasmill) addresses() (list []string) {
	for _, b := range w.Brokers {
		list = append(list, b.Kafka)
	}
	return list
}

// deploy applies the manifests of queries.
func (w *wasmill) deploy(ctx context.Context, queries ...string) error {
	var files []string
	for _, query := range queries {
		files = append(files, manifestOf(query))
	}
	return w.apply(ctx, files...)
}

func (w *wasmill) apply(ctx context.Context, files ...string) error {
	args := []string{"apply", "--server", w.Brokers[0].URL, "--no-trial", "--var", fmt.Sprint("partitions=", w.partitions)}
	for _, file := range files {
		args = append(args, "-f", filepath.Join(w.Options.DataDir, "manifests", file))
	}
	if out, err := exec.CommandContext(ctx, w.Options.Binary, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("apply the manifests: %w: %s", err, out)
	}
	return nil
}

// caughtUp reports whether all derivations have processed their inputs. It fails if one has paused or lost a record.
// The manifests keep the default for late records, so those count as discarded.
func (w *wasmill) caughtUp(ctx context.Context) (bool, error) {
	list, err := w.Brokers[0].Client.Derivations(ctx)
	if err != nil {
		return false, err
	}
	all := true
	for _, d := range list {
		if err := lossOf(d); err != nil {
			return false, err
		}
		all = all && d.Account != nil && !d.Account.Partial && (d.Repartition == nil || d.Repartition.Pending == 0)
		for _, p := range d.Progress {
			all = all && p.Lag == 0 && p.Error == ""
		}
	}
	return all, nil
}

// settled is caughtUp for chains of up to three derivations. A response can show a derivation as it was just before its
// predecessor wrote the last results, so each response proves only one more step.
func (w *wasmill) settled(ctx context.Context) (bool, error) {
	for range 3 {
		if ok, err := w.caughtUp(ctx); !ok || err != nil {
			return false, err
		}
	}
	return true, nil
}

func lossOf(d client.Derivation) error {
	switch a := d.Account; {
	case d.Paused:
		return errors.New(d.Name + " has paused: " + d.PauseReason)
	case a == nil:
		return nil
	case a.Discarded.Records > 0:
		return fmt.Errorf("%s has discarded records: %+v", d.Name, a.Discarded)
	case a.Join != nil && a.Join.Late > 0:
		return fmt.Errorf("%s has %d late records", d.Name, a.Join.Late)
	}
	return nil
}
