package admin

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/shuffle"
)

// markTotalsAsRows sets metadata.Stage.GetsRows in a derivation on events. A filter after a running total would otherwise leave
// the last total that has passed in a table. It follows chooseReading and fillTimeDefaults.
func (svc *Derivations) markTotalsAsRows(ctx context.Context, c *metadata.PutDerivation) error {
	g := svc.Topics.groupings(svc.Transforms.Loader.Image())
	if c.Rows != nil || !svc.Meta.Image().Upgraded() {
		return nil
	}
	d, err := g.proposed(ctx, c)
	at := firstAfterTotals(d.stages)
	if err != nil || at < 0 || !g.reachTable(ctx, d.name, g.destinations(d)) {
		return err
	}
	if g.ownTable(definition{d.name, d.output, d.sources, d.stages[at:]}) != "" { // as rows, the totals could change without end
		return nil
	}
	// New keys need a single partition, to which the totals of a stored derivation cannot move.
	old := g.Image.Derivation(c.Name)
	c.Stages[at].GetsRows = shuffle.KeepKeys(traitsOf(d.stages[at:])) || old == nil || !old.KeepsState(g.Image) || hasOneState(g.Image, old)
	return nil
}

// hasOneState reports whether all state of a derivation is in one partition.
func hasOneState(image *metadata.Image, d *metadata.Derivation) bool {
	steps := d.Steps()
	return image.Topic(steps[len(steps)-1].Topic).Partitions == 1
}

// firstAfterTotals returns the index after the last stateful stage, if that emits running totals and a later stage may fail to
// replace one. Otherwise it returns -1.
func firstAfterTotals(stages []describedStage) int {
	for i, s := range slices.Backward(stages) {
		if s.Stateful && s.emitsUpdates() && slices.ContainsFunc(stages[i+1:], describedStage.needsOldRow) {
			return i + 1
		} else if s.Stateful {
			break
		}
	}
	return -1
}
