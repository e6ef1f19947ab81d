package reconcile

import (
	"context"
	"fmt"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/transform"
)

// permitWrites lets requests write through the pipeline that a topic has now, from the image with the version since.
func (r *Reconciler) permitWrites(t *catalog.Topic, since uint64) {
	version := t.Write.Current().Version()
	subject := fmt.Sprintf("the pipeline of topic %q", t.Name)
	t.Permits.Replace(r.Lease.Permit(subject, since, func(image *metadata.Image) bool {
		return image.TopicByID(t.ID) != nil && catalog.PipelineVersion(image.Pipeline(t.Name)) == version
	}))
}

// loadingPermit is for a new topic whose pipeline is not loaded yet. No grant covers it.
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
		return now != nil && now.Version == d.Version && now.Paused == d.Paused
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
