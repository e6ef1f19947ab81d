package admin

import (
	"context"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// RowOrder repartitions the derivations that a change of the flow gives rows with new keys for a compacted topic. See
// metadata.Grouping.Orders.
type RowOrder struct{ Topics *Topics }

// Prepare is reconcile.Proposer.Prepare. An existing derivation runs its new version everywhere before the change, because it
// must remember the first row. One that a switch sets is repartitioned within that switch.
func (o RowOrder) Prepare(ctx context.Context, c metadata.Command) (metadata.Command, error) {
	image := o.Topics.Meta.Image()
	if !o.mayMixRows(ctx, image, c) {
		return c, nil
	}
	next, _, err := metadata.Apply(image, metadata.Entry{At: time.Now(), Command: c})
	if err != nil {
		return c, nil // the proposal reports it
	}
	before := o.Topics.groupings(image)
	if next, err = o.markMerged(ctx, before, next); err != nil {
		return nil, err
	}
	after := o.Topics.groupings(next)
	for _, d := range next.Derivations() {
		old := image.Derivation(d.Name)
		if !after.unordered(ctx, d) || before.unordered(ctx, old) {
			continue
		}
		if len(d.Inputs) > 0 {
			return nil, refuseUnorderedInputs(d.Name)
		}
		a, err := after.stored(ctx, d)
		if err != nil {
			return nil, err
		}
		order := metadata.OrderRows{Name: d.Name, Version: d.Version, Grouping: a.Grouping}
		order.Late = old != nil && (old.Shuffle == nil || !old.Shuffle.Orders(old.Stages)) && before.mixesRows(ctx, old)
		if old != nil && old.Version == d.Version {
			if _, err := o.Topics.Changes.Serve(ctx, order, ""); err != nil {
				return nil, err
			}
		} else if s, ok := c.(metadata.SwitchFlow); ok {
			s.Commands = append(slices.Clip(s.Commands), order)
			c = s
		}
	}
	return c, nil
}

// markMerged sets metadata.Topic.Merged before the flow ceases to show it, because the topics keep their rows. It returns next
// with those marks.
func (o RowOrder) markMerged(ctx context.Context, before groupings, next *metadata.Image) (_ *metadata.Image, err error) {
	after := o.Topics.groupings(next)
	for _, t := range before.Image.Topics() {
		if t.Merged || t.Compacted() || !before.Merged(ctx, t.Name) || after.Merged(ctx, t.Name) {
			continue
		}
		mark := metadata.AlterTopic{Name: t.Name, Extended: true, Merged: true}
		if _, err = o.Topics.Meta.Propose(ctx, mark); err == nil {
			next, _, err = metadata.Apply(next, metadata.Entry{At: time.Now(), Command: mark})
		}
		if err != nil {
			return nil, err
		}
	}
	return next, nil
}

// mayMixRows spares most commands the comparison of two flows.
func (o RowOrder) mayMixRows(ctx context.Context, image *metadata.Image, c metadata.Command) bool {
	var added []metadata.Stage
	switch c := c.(type) {
	case metadata.SwitchFlow:
		return true
	case metadata.PutDerivation:
		added, _ = image.ResolveStages(abi.PlaceDerivation, c.Topic, c.Stages) // the proposal reports an error
	case metadata.CreateTopic:
		// A new topic has no readers, so only its own rows can be mixed.
		if catalog.RefuseInternal(c.Name) != nil || !(&metadata.Topic{Config: c.Config}).Compacted() {
			return false
		}
	case metadata.AlterTopic:
		if c.Merged {
			return true
		}
	case metadata.DeleteDerivation, metadata.NoteRoutes:
	default:
		return false
	}
	p := transform.Placement{Loader: o.Topics.Writer.Loader, Image: image}
	return p.Rekeys(ctx, added) || slices.ContainsFunc(image.Topics(), func(t *metadata.Topic) bool { return t.Merged }) ||
		slices.ContainsFunc(image.Derivations(), func(d *metadata.Derivation) bool { return p.Rekeys(ctx, d.Stages) })
}
