package reconcile

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// permitWrites lets requests write through the pipeline that a topic has now, from the image with the version since.
func (r *Reconciler) permitWrites(t *catalog.Topic, since uint64) {
	version, held, demoted := t.Write.Current().Version(), heldIn(r.applied, t), isDemoted(r.applied.TopicByID(t.ID))
	if held == metadata.HoldAppends {
		t.Permits.Replace(r.loadingPermit(t.Name))
		return
	}
	subject := fmt.Sprintf("the pipeline of topic %q", t.Name)
	t.Permits.Replace(r.Lease.Permit(subject, since, func(image *metadata.Image) bool {
		now := image.TopicByID(t.ID)
		return now != nil && (now.Held == "" || now.Held == held) && (demoted || !isDemoted(now)) &&
			catalog.PipelineVersion(image.Pipeline(t.Name)) == version
	}))
}

// isDemoted reports whether a failback has made a topic read-only. t may be nil.
func isDemoted(t *metadata.Topic) bool { return t != nil && t.Link != nil && t.Link.Failback != nil }

func heldIn(image *metadata.Image, t *catalog.Topic) metadata.HoldKind {
	if m := image.TopicByID(t.ID); m != nil {
		return m.Held
	}
	return ""
}

// changedHolds returns the served topics whose hold or demotion differs in the image that is being applied.
func (r *Reconciler) changedHolds(table *catalog.Table, names []string) (changed []*catalog.Topic) {
	for _, name := range names {
		if t := table.Topics.Get(name); t != nil && t.Now() != nil &&
			(t.Now().Meta.Held != heldIn(r.applied, t) || isDemoted(t.Now().Meta) != isDemoted(r.applied.TopicByID(t.ID))) {
			changed = append(changed, t)
		}
	}
	return changed
}

// permitHeld replaces the permits of topics after their states show another hold. A topic whose pipeline is still loading
// gets its permit with that pipeline.
func (r *Reconciler) permitHeld(topics []*catalog.Topic) {
	for _, t := range topics {
		if r.applied.TopicByID(t.ID) != nil && t.Write.Current().Version() == catalog.PipelineVersion(r.applied.Pipeline(t.Name)) {
			r.permitWrites(t, r.applied.Version())
		}
	}
}

// loadingPermit is for a new topic whose pipeline is not loaded yet, and for one that a deployment has closed. No grant covers it.
func (r *Reconciler) loadingPermit(topic string) *lease.Permit {
	return r.Lease.Permit(fmt.Sprintf("the pipeline of topic %q", topic), 0, func(*metadata.Image) bool { return false })
}

// viewPermit is for a view of the image that is being applied.
func (r *Reconciler) viewPermit(v *metadata.View) *lease.Permit {
	return r.Lease.Permit(fmt.Sprintf("view %q", v.Name), r.applied.Version(), func(image *metadata.Image) bool {
		now := image.View(v.Name)
		return now != nil && now.Version == v.Version
	})
}

// DerivationGuard is derive.Options.Guard. Only a pass may call it.
func (r *Reconciler) DerivationGuard(d *metadata.Derivation) partition.Guard {
	return r.Lease.Permit(fmt.Sprintf("derivation %q", d.Name), r.applied.Version(), func(image *metadata.Image) bool {
		now := image.DerivationByID(d.ID)
		return now != nil && now.Version == d.Version && now.Rests() == d.Paused && now.IsCopy() == d.IsCopy() &&
			(d.Held || !now.Held)
	})
}

// LoadDerivation is derive.Options.Load. Only a pass may call it. The derivation rests until its pipeline is loaded.
func (r *Reconciler) LoadDerivation(_ context.Context, spec transform.Spec) *transform.Pipeline {
	if p := r.loads.take(spec); p != nil {
		return p
	}
	return spec.Unloaded(
		errcode.New(errcode.ModuleUnavailable, "the pipeline of derivation %s is still loading; retry", spec.Name))
}
