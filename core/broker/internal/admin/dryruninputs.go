package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

const (
	// maxMergedBytes bounds the outputs and the state of a dry run with several inputs or partitions. Such a dry run
	// consists of many runs, so the limit of one run does not bound it.
	maxMergedBytes = 64 << 20
	// outputBytes is what an output counts for, besides its bytes.
	outputBytes = 256
)

// outputSize is the size of the outputs of a dry run so far.
type outputSize int

// add counts the outputs of a run that has a State, and enforces maxMergedBytes.
func (s *outputSize) add(run *TrialRun) error {
	for _, e := range slices.Concat(run.Result.Own, run.Result.Routed) {
		*s += outputSize(outputBytes + abi.RecordSize(e.Record, abi.AllFields))
	}
	if int(*s)+run.State.Table.Held() > maxMergedBytes {
		return errcode.New(errcode.RecordListTooLarge, "the outputs and the state exceed %d bytes; send fewer records", maxMergedBytes)
	}
	return nil
}

// dryRunInputs runs a stage on the records of several inputs. Each input has its own trial, because it has its own schemas.
func (svc *Modules) dryRunInputs(
	ctx context.Context, loader *transform.Loader, spec TrialSpec, req *DryRunRequest, checks DryRunChecks,
) (*DryRunResult, error) {
	if err := req.checkInputs(); err != nil {
		return nil, err
	}
	spec.Inputs, spec.Held = shape.StoredInputs(req.Inputs), true
	trials := map[string]*Trial{}
	defer func() {
		for _, trial := range trials {
			trial.Close()
		}
	}()
	for _, in := range spec.Inputs {
		spec.Topic = in.Topic
		trial, err := svc.openTrial(ctx, loader, spec, false)
		if err != nil {
			return nil, err
		}
		trials[in.Topic] = trial
	}
	if err := allowJoin(ctx, loader, trials[spec.Topic], req, checks); err != nil {
		return nil, err
	}
	done := &DryRunResult{Module: trials[spec.Topic].Module}
	if err := svc.runMerged(ctx, trials, req, done); err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	for _, in := range spec.Inputs {
		if err := inspectInput(ctx, trials[in.Topic], req, checks, done); err != nil {
			return nil, fmt.Errorf("%s: %w", spec.Name, err)
		}
	}
	return done, nil
}

func (r *DryRunRequest) checkInputs() error {
	refuse := func(format string, args ...any) error {
		return errcode.New(errcode.InvalidRequest, "dry-run: "+format, args...)
	}
	switch n := len(r.Inputs); {
	case n < 2 || n > metadata.MaxInputs || r.Topic != "" && r.Topic != r.Inputs[0].Topic:
		return refuse("give either a topic, or 2 to %d inputs with record_topics", metadata.MaxInputs)
	case r.Place != "derivation":
		return refuse("only a derivation has inputs; set place to derivation")
	case len(r.RecordTopics) != len(r.Records) || r.RecordPartitions != nil && len(r.RecordPartitions) != len(r.Records):
		return refuse("record_topics must name the topic of each of the %d records", len(r.Records))
	}
	topics := map[string]bool{}
	for _, in := range r.Inputs {
		if err := metadata.CheckName(errcode.InvalidRequest, "topic", in.Topic); err != nil {
			return err
		}
		if topics[in.Topic] {
			return refuse("the input %s is given twice", in.Topic)
		}
		topics[in.Topic] = true
	}
	if at := slices.IndexFunc(r.RecordTopics, func(topic string) bool { return !topics[topic] }); at >= 0 {
		return refuse("the topic of record %d, %.255q, is not an input", at, r.RecordTopics[at])
	}
	return nil
}

func (r *DryRunRequest) partitionOf(index int) int32 {
	if r.RecordPartitions == nil {
		return r.Partition
	}
	return r.RecordPartitions[index]
}

// allowJoin authorizes what the plugin join decodes without being asked: all values, and the keys that it compares.
func allowJoin(ctx context.Context, loader *transform.Loader, trial *Trial, req *DryRunRequest, checks DryRunChecks) error {
	if plugin, err := loader.Builtin(ctx, trial.SHA256); err != nil || !builtin.Describe(plugin, trial.Stage.Config).Is(builtin.Joins) {
		return err
	}
	if err := checks.AllowDecoding(ctx, req.Records); err != nil {
		return err
	}
	keys := make([]record.Record, len(req.Records))
	for i, topic := range req.RecordTopics {
		if slices.Contains(trial.Inputs, metadata.Input{Topic: topic}) {
			keys[i].Value = req.Records[i].Key
		}
	}
	return checks.AllowDecoding(ctx, keys)
}

// runMerged takes all records through the stage in their order, with one state. A run has the consecutive records of one
// partition.
func (svc *Modules) runMerged(ctx context.Context, trials map[string]*Trial, req *DryRunRequest, done *DryRunResult) error {
	records := slices.Clone(req.Records)
	for i := range records {
		records[i].OffsetDelta = int32(i) // a join tells stored records apart by their offsets
	}
	run, started, size := &TrialRun{State: emptyState(false)}, time.Now(), outputSize(0)
	for from, to := 0, 0; from < len(records); from = to {
		topic, partition := req.RecordTopics[from], req.partitionOf(from)
		for to < len(records) && req.RecordTopics[to] == topic && req.partitionOf(to) == partition {
			to++
		}
		run.Partition, run.Records = partition, records[from:to]
		if err := trials[topic].Run(ctx, run); err != nil {
			return err
		}
		run.State.Table.Commit()
		if err := size.add(run); err != nil {
			return err
		}
		svc.addVerdicts(done, trials[topic], &run.Result)
	}
	done.Elapsed = time.Since(started)
	done.setNotes(&run.Notes)
	return nil
}

// inspectInput adds the warnings about one input, which come from a run on its records alone as when stages are set. It also
// measures those records.
func inspectInput(ctx context.Context, trial *Trial, req *DryRunRequest, checks DryRunChecks, done *DryRunResult) error {
	run := &TrialRun{Partition: req.Partition}
	var verdicts []DryRunVerdict
	for i, topic := range req.RecordTopics {
		if topic == trial.Topic {
			run.Records, verdicts = append(run.Records, req.Records[i]), append(verdicts, done.Verdicts[i])
		}
	}
	if err := trial.Run(ctx, run); err != nil {
		return err
	}
	for _, text := range checks.Inspect(ctx, trial, run) {
		done.Warnings = append(done.Warnings, "input "+trial.Topic+": "+text)
	}
	err := measureAlone(ctx, trial, run, verdicts)
	for _, v := range verdicts {
		done.Verdicts[v.Index] = v
	}
	return err
}
