package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/builtin"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/shuffle"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// batches returns the indexes of the records of each partition. It returns nil if all records run together: a derivation
// that repartitions brings the records of each group together, and so does a single state.
func (svc *Modules) batches(ctx context.Context, loader *transform.Loader, trial *Trial, req *DryRunRequest) ([][]int, error) {
	byPartition := map[int32][]int{}
	for i := range req.Records {
		byPartition[req.partitionOf(i)] = append(byPartition[req.partitionOf(i)], i)
	}
	if len(byPartition) < 2 {
		return nil, nil
	}
	if shared, err := repartitions(ctx, loader, trial); shared || err != nil {
		return nil, err
	}
	return shape.Convert(slices.Sorted(maps.Keys(byPartition)), func(p int32) []int { return byPartition[p] }), nil
}

// repartitions reports whether a derivation would repartition the records for a trial's stage. The stages before it are
// unknown, so they are taken to change keys.
func repartitions(ctx context.Context, loader *transform.Loader, trial *Trial) (bool, error) {
	name, version, err := metadata.ParseModuleRef(trial.Module)
	if err != nil {
		return false, err
	}
	image := loader.Image()
	module := image.Module(name, version)
	if module == nil { // it has been deleted since the trial began
		return false, nil
	}
	stateful, err := loader.KeepsState(ctx, module)
	if !stateful || err != nil {
		return false, err
	}
	plugin, err := loader.Builtin(ctx, trial.SHA256)
	if err != nil {
		return false, err
	}
	scattered := !trial.First
	if source := image.Topic(trial.Topic); source != nil && !scattered {
		placement := transform.Placement{Loader: loader, Image: image, Graph: flows.Of(image)}
		scattered = source.Grown() || placement.Scattered(ctx, trial.Topic)
	}
	grouping, _ := shuffle.Analyze([]shuffle.Stage{{Traits: builtin.Describe(plugin, trial.Stage.Config), Stateful: true}}, scattered)
	return grouping.Regroups, nil
}

// runBatches takes each batch through the stage with a state of its own, and adds the verdicts in the order of the records.
func (svc *Modules) runBatches(ctx context.Context, trial *Trial, req *DryRunRequest, batches [][]int, done *DryRunResult) error {
	var run TrialRun
	var size outputSize
	for _, batch := range batches {
		run.Partition, run.State = req.partitionOf(batch[0]), emptyState(false)
		run.Records = shape.Convert(batch, func(i int) record.Record { return req.Records[i] })
		if err := trial.Run(ctx, &run); err != nil {
			return err
		}
		if err := size.add(&run); err != nil {
			return err
		}
		svc.addVerdicts(done, trial, &run.Result)
	}
	for at, index := range slices.Concat(batches...) {
		done.Verdicts[at].Index = index
	}
	slices.SortFunc(done.Verdicts, func(a, b DryRunVerdict) int { return a.Index - b.Index })
	done.setNotes(&run.Notes)
	return nil
}
