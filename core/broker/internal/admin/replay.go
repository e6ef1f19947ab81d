package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/flows"
)

// checkReplay refuses a replay that would destroy or double results, unless the change accepts that.
func (svc *Derivations) checkReplay(ctx context.Context, name string, change api.DerivationChange) error {
	start, err := metadata.ParseStart(change.StartFrom)
	if err != nil {
		return err
	}
	described, err := svc.Derivation(ctx, name)
	if err != nil {
		return err
	}
	image := svc.Meta.Image()
	d, a := image.Derivation(name), described.Account
	if d == nil || d.FirstID == 0 && !a.Partial && a.Stored.Records+a.Absorbed.Records == 0 {
		return nil // it has no results yet
	}
	if !change.AllowDataLoss && !svc.isCleared(ctx, d) {
		if err := cmp.Or(checkSuperseded(image, d), svc.checkReplayedState(ctx, image, d, start)); err != nil {
			return err
		}
	}
	repeats := func(p api.DerivationProgress) bool { return p.Partition < 0 || p.NextOffset > start.Offset }
	if change.AllowDuplicates || start.Latest || start.Offset > 0 && !slices.ContainsFunc(described.Progress, repeats) {
		return nil
	}
	return svc.checkDownstream(ctx, flow.Derivation.Named(name))
}

// checkSuperseded refuses to replace results by those of the events that a rebuild has left in a source.
func checkSuperseded(image *metadata.Image, d *metadata.Derivation) error {
	set := rebuildSet{image: image}
	for _, source := range d.Sources() {
		if writer := set.recomputer(source); writer != "" && set.needsPast(d.Name, map[string]bool{}) {
			return errcode.New(errcode.InvalidRequest, "topic %s has the events from before the rebuild of derivation %s, which the replay "+
				"would use; rebuild derivation %s instead, or accept those with allow_data_loss (--allow-data-loss)", source, writer, d.Name)
		}
	}
	return nil
}

// isCleared reports whether a user has paused a derivation and given up its results, by purging its output.
func (svc *Derivations) isCleared(ctx context.Context, d *metadata.Derivation) bool {
	if !d.Paused || d.Halted != "" {
		return false
	}
	t, err := svc.Topics.Topic(ctx, d.Output)
	return err == nil && t.Records == 0 && slices.ContainsFunc(t.State, func(p api.PartitionState) bool { return p.LogStartOffset > 0 })
}

// checkDownstream refuses to repeat the output of a derivation if that doubles results. A chain of derivations that are all
// cleared is being rebuilt.
func (svc *Derivations) checkDownstream(ctx context.Context, from flow.Node) error {
	image, graph, err := svc.Flow(ctx)
	if err != nil {
		return err
	}
	doubled, err := flows.Doubled(ctx, svc.Transforms.Loader, image, graph, from)
	if err != nil || len(doubled) == 0 {
		return err
	}
	delivers := func(n flow.Node) bool { return n.Kind == flow.Sink || n.Kind == flow.Queue }
	inUse := func(n flow.Node) bool {
		return delivers(n) || n.Kind == flow.Derivation && !svc.isCleared(ctx, image.Derivation(n.Name))
	}
	if !inUse(from) && !slices.ContainsFunc(graph.Downstream(flow.Carries, from), inUse) {
		return nil
	}
	victim, instead := doubled[0], "pause it and the derivations downstream, purge their outputs, and replay each in that order"
	if at := slices.IndexFunc(doubled, delivers); at >= 0 {
		victim, instead = doubled[at], "create another derivation with a new output topic"
	}
	if d := image.Derivation(from.Name); d != nil && image.Topic(d.Output).Compacted() {
		instead = "rebuild it, which writes only the rows that differ, or " + instead
	}
	return errcode.New(errcode.InvalidRequest, "the replay would write the output of %s again, and %s would process it a second time; "+
		"%s, or accept the duplicates with allow_duplicates (--allow-duplicates)", from, victim, instead).
		With("used_by", []string{victim.String()})
}

// checkReplayedState refuses to delete state unless the replay reads every record that may have contributed to it.
func (svc *Derivations) checkReplayedState(ctx context.Context, image *metadata.Image, d *metadata.Derivation, start metadata.Start) error {
	stateful, err := flows.KeepsState(ctx, svc.Transforms.Loader, image, d)
	if err != nil || !stateful {
		return err
	}
	gap, err := svc.findGap(ctx, image, d, start)
	if err != nil || gap == "" {
		return err
	}
	return errcode.New(errcode.InvalidRequest, "the replay would delete the state of derivation %s and cannot rebuild it, because %s; "+
		"create another derivation with a new output topic, or accept the loss with allow_data_loss (--allow-data-loss)", d.Name, gap)
}

// findGap says why a replay from start may miss records that a derivation has read, or returns "".
func (svc *Derivations) findGap(ctx context.Context, image *metadata.Image, d *metadata.Derivation, start metadata.Start) (string, error) {
	if began, _ := metadata.ParseStart(d.StartFrom); start.Latest || start != (metadata.Start{}) && start != began {
		return "it does not start at the earliest record", nil
	}
	return svc.findLostRecords(ctx, image, d, start, true)
}

// findLostRecords says which records from start on the sources of a derivation lack, or returns "". allVersions means that
// it also needs the records that later ones with their keys have replaced.
func (svc *Derivations) findLostRecords(
	ctx context.Context, image *metadata.Image, d *metadata.Derivation, start metadata.Start, allVersions bool,
) (string, error) {
	for _, source := range d.Sources() {
		if allVersions && image.Topic(source).Compacted() {
			return fmt.Sprintf("compaction may have removed records from topic %s", source), nil
		}
		t, err := svc.Topics.Topic(ctx, source)
		if err != nil {
			return "", err
		}
		for _, p := range t.State {
			if p.Leader == "" {
				return "", errcode.New(errcode.NotLeaderOrFollower, "cannot check the source, because %s/%d has no leader; retry", source, p.Partition)
			}
			if p.LogStartOffset > start.Offset {
				return fmt.Sprintf("topic %s no longer has its oldest records", source), nil
			}
		}
	}
	return "", nil
}
