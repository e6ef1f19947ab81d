package tiering

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/tier"
)

// Origins returns the directories of the ancestors that have used the store, and whose objects the cluster has not adopted.
func (o *Ownership) Origins() []string {
	if o.Store.Objects == nil {
		return nil
	}
	lineage := metadata.Lineage{Image: o.Image()}
	adopted := lineage.Adopted(clusterName(lineage.Image))
	return slices.DeleteFunc(ancestorNames(lineage.Image), func(name string) bool {
		return lineage.TierMark(name) == 0 || slices.Contains(adopted, name)
	})
}

// Adoptable is tier.Store.Adoptable. runs are those of this cluster's brokers.
func (o *Ownership) Adoptable(ctx context.Context, runs []uint64, force bool) ([]string, error) {
	image := o.Image()
	origins, err := o.Store.Adoptable(ctx, tier.Successor{
		Directories: append(ancestorNames(image), clusterName(image)), Runs: runs, Force: force,
	})
	if err == nil { // a replaced store lacks their objects
		origins = slices.Compact(slices.Sorted(slices.Values(append(origins, o.Origins()...))))
	}
	return origins, o.unlessUnused(err)
}

// unlessUnused discards the error of a missing store if no topic needs one.
func (o *Ownership) unlessUnused(err error) error {
	if errcode.Is(err, errcode.TierUnavailable) && !slices.ContainsFunc(o.Image().Topics(), isTiered) {
		return nil
	}
	return err
}

// TakeOver moves the cluster to a new directory in the store. It then locks all other clusters out of the directories
// origins, and lets this cluster delete the objects there.
func (o *Ownership) TakeOver(ctx context.Context, origins []string) error {
	number := 1 + rand.Uint64N(1<<52)
	own := tier.ClusterName(witness.Origin(o.Image().ClusterID()), number)
	_, err := o.Propose(ctx, metadata.TakeOver{Copy: number, Directory: own})
	for _, origin := range origins {
		if err == nil {
			err = o.Store.Adopt(ctx, own, origin)
		}
		if err == nil {
			_, err = o.Propose(ctx, metadata.AdoptObjects{Directory: own, Origin: origin})
		}
	}
	return err
}

// Resume replaces the problems from before a take-over, and starts the work that has waited for it.
func (s *Service) Resume(ctx context.Context) {
	s.Check(ctx)
	s.Store.TookOver()
	s.Notify()
}

// Seize is tier.Store.Seize.
func (o *Ownership) Seize(ctx context.Context) error {
	if o.Store.Objects == nil || len(MarksOf(o.Image())) == 0 {
		return nil
	}
	return o.unlessUnused(o.Store.Seize(ctx, o.cluster(o.Image())))
}
