package tiering

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/cluster/witness"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/tier"
)

const firstCheckRetry = 100 * time.Millisecond

// Ownership maintains the cluster's place in the tier store: its mark, this broker's claim, and the objects that it has
// adopted. It is safe for concurrent use.
type Ownership struct {
	Store   *tier.Store
	Image   func() *metadata.Image
	Refresh func(ctx context.Context) error // see tier.Cluster
	Propose func(context.Context, metadata.Command) (metadata.Result, error)
	Delay   time.Duration // see tier.Cluster
	Logger  *slog.Logger

	problem atomic.Pointer[error] // of the last Check
	checked chan struct{}         // closed when problem is first set

	checking      sync.Mutex // serializes Check, so that a result from before a take-over replaces no later one
	topicsChecked atomic.Bool
}

func clusterName(image *metadata.Image) string {
	return tier.ClusterName(witness.Origin(image.ClusterID()), metadata.Lineage{Image: image}.Copy())
}

// ancestorNames returns the directories of the clusters that this one was restored or copied from.
func ancestorNames(image *metadata.Image) (names []string) {
	for _, a := range (metadata.Lineage{Image: image}).Ancestors() {
		if name := tier.ClusterName(witness.Origin(a.ClusterID), a.Copy); name != clusterName(image) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// MarksOf returns the result of tier.Options.Marks.
func MarksOf(image *metadata.Image) (marks []tier.Mark) {
	lineage, own := metadata.Lineage{Image: image}, clusterName(image)
	if number := lineage.TierMark(own); number != 0 {
		return []tier.Mark{{Cluster: own, Number: number}}
	}
	for _, name := range ancestorNames(image) {
		if number := lineage.TierMark(name); number != 0 {
			marks = append(marks, tier.Mark{Cluster: name, Number: number})
		}
	}
	return marks
}

// cluster describes the cluster of an image, which must have an id.
func (o *Ownership) cluster(image *metadata.Image) tier.Cluster {
	name := clusterName(image)
	return tier.Cluster{
		Name: name, FirstTerm: witness.Generation(image.ClusterID()), Adopted: metadata.Lineage{Image: image}.Adopted(name),
		Refresh: o.Refresh, Delay: o.Delay,
		Mark: func(ctx context.Context, proposed uint64) (uint64, error) { return o.mark(ctx, name, proposed) },
	}
}

// mark implements tier.Cluster.Mark. The metadata may be outdated while it has none, but the proposal then changes nothing.
func (o *Ownership) mark(ctx context.Context, directory string, proposed uint64) (uint64, error) {
	if mark := (metadata.Lineage{Image: o.Image()}).TierMark(directory); mark != 0 || proposed == 0 {
		return mark, nil
	}
	_, err := o.Propose(ctx, metadata.MarkTierStore{Directory: directory, Mark: proposed})
	if err == nil {
		err = o.Refresh(ctx)
	}
	return metadata.Lineage{Image: o.Image()}.TierMark(directory), err
}

// Run checks the store at once and then in each maintenance interval, until ctx ends.
func (o *Ownership) Run(ctx context.Context) {
	for o.Store.Objects != nil {
		o.Check(ctx)
		interval := o.Delay / 2
		if o.problem.Load() == nil { // the cluster has no id yet
			interval = min(interval, firstCheckRetry)
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return
		}
	}
}

// Check updates Problem, and renews this broker's claim. A store that nothing uses is checked only until it has responded.
func (o *Ownership) Check(ctx context.Context) {
	o.checking.Lock()
	defer o.checking.Unlock()
	image, last := o.Image(), o.problem.Load()
	if o.Store.Objects == nil || image.ClusterID() == "" || last != nil && *last == nil && len(MarksOf(image)) == 0 {
		return
	}
	cluster := o.cluster(image)
	var err error
	if len(MarksOf(image)) > 0 && (last == nil || *last != nil) && !o.topicsChecked.Load() { // before new topics can reuse the ids of a later copy's
		err = o.checkTopics(ctx, cluster)
		o.topicsChecked.Store(err == nil)
	}
	err = cmp.Or(o.Store.Check(ctx, cluster), err)
	if ctx.Err() != nil {
		return
	}
	if err != nil && o.Problem() == nil {
		o.Logger.Error("cannot use the tier store; local records are kept", "error", err)
	}
	if o.problem.Swap(&err) == nil {
		close(o.checked)
	}
}

func (o *Ownership) checkTopics(ctx context.Context, cluster tier.Cluster) error {
	return o.Store.CheckTopics(ctx, cluster, func(id uint64) bool { return o.Image().Knew(metadata.TopicID(id)) })
}

// Superseded returns the Problem if another copy of the cluster is its cause. It waits for the first Check.
func (o *Ownership) Superseded(ctx context.Context) error {
	if o.Store.Objects != nil && o.problem.Load() == nil && len(MarksOf(o.Image())) > 0 {
		select {
		case <-o.checked:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := o.Problem(); errcode.Is(err, errcode.DirectoryCopied) {
		return err
	}
	return nil
}

// Problem returns why this broker cannot use the tier store, or nil.
func (o *Ownership) Problem() error {
	if err := o.problem.Load(); err != nil {
		return *err
	}
	return nil
}
