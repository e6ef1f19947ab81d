package sqlbench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/wasmill/wasmill/benchmarks/internal/thirdparty"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// Wasmill is a cluster that runs queries.
type Wasmill struct {
	launch.Cluster
	partitions int
}

// StartWasmill starts brokers and creates the input topics. They end with ctx at the latest.
func StartWasmill(ctx context.Context, manifests fs.FS, o launch.Options, brokers, partitions int) (*Wasmill, error) {
	if err := os.CopyFS(filepath.Join(o.DataDir, "manifests"), manifests); err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(o.DataDir, "wasmill.log"))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = log.Close() }) // only the brokers write to it
	w := &Wasmill{partitions: partitions}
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

// Addresses returns those of the Kafka listeners.
func (w *Wasmill) Addresses() (list []string) {
	for _, b := range w.Brokers {
		list = append(list, b.Kafka)
	}
	return list
}

// ManifestOf returns the path of a query in Suite.Manifests.
func ManifestOf(query string) string { return "queries/" + query + ".yaml" }

// Deploy applies the manifests of queries.
func (w *Wasmill) Deploy(ctx context.Context, queries ...string) error {
	var files []string
	for _, query := range queries {
		files = append(files, ManifestOf(query))
	}
	return w.apply(ctx, files...)
}

func (w *Wasmill) apply(ctx context.Context, files ...string) error {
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
func (w *Wasmill) caughtUp(ctx context.Context) (bool, error) {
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

// Settled is caughtUp for chains of up to three derivations. A response can show a derivation as it was just before its
// predecessor wrote the last results, so each response proves only one more step.
func (w *Wasmill) Settled(ctx context.Context) (bool, error) {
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

// measureWasmill runs a query on a new broker.
func (b *benchmark) measureWasmill(ctx context.Context, query, dir string) (_ sample, err error) {
	j := &Job{Query: query, OnWasmill: true}
	var flags []string
	if b.profiles != "" {
		if j.pprof, err = thirdparty.FreeAddress(); err != nil {
			return sample{}, err
		}
		flags = []string{"--pprof", j.pprof}
	}
	w, err := StartWasmill(ctx, b.Manifests(), launch.Options{Binary: b.binary, DataDir: dir, Args: flags}, 1, b.partitions)
	if err != nil {
		return sample{}, err
	}
	defer func() { err = errors.Join(err, w.StopAll()) }()
	if err := w.Deploy(ctx, query); err != nil {
		return sample{}, err
	}
	j.Broker, j.pids = w.Brokers[0].Kafka, []int{w.Brokers[0].Pid()}
	j.caughtUp = func(ctx context.Context, _ int) (bool, error) { return w.Settled(ctx) }
	s, err := b.run(ctx, j)
	if err == nil {
		_, err = w.caughtUp(ctx) // the last windows may have lost results
	}
	return s, err
}
