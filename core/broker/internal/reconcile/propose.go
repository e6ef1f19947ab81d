package reconcile

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/raftstore/log"
)

// Proposer changes the metadata.
type Proposer struct {
	Self       string // this broker
	Meta       *controller.Controller
	Reconciler *Reconciler
	Fresh      *Freshness
	Renewals   *Renewals
	Space      *disk.Space
	MaxFiles   int // see Options
	Logger     *slog.Logger
	Lifetime   context.Context // of the broker
	// Refuse, unless nil, makes the checks of a command that need more than the metadata.
	Refuse func(context.Context, metadata.Command) error
	// Prepare, unless nil, makes the changes that must precede a command, and returns the command to propose.
	Prepare func(context.Context, metadata.Command) (metadata.Command, error)

	Layout LayoutPause
}

// Serve changes the metadata and returns when this broker serves the change. A change of a pipeline, view or derivation
// is then in force on every broker that is not fenced; other changes wait only for the brokers that can be reached. It
// fails, with the change made, when the topic of that name cannot be served; "" if no topic's partitions are concerned.
func (p *Proposer) Serve(ctx context.Context, c metadata.Command, topicName string) (metadata.Result, error) {
	if p.Lifetime.Err() != nil {
		return metadata.Result{}, errcode.New(errcode.ShuttingDown, "the broker is shutting down; retry in a moment")
	}
	result, err := p.Propose(ctx, c)
	if err != nil {
		return result, err
	}
	return result, p.awaitServed(ctx, subjectOf(c), topicName)
}

// AwaitServed follows calls of Propose. It returns when this broker and the reachable ones serve their changes.
func (p *Proposer) AwaitServed(ctx context.Context) error { return p.awaitServed(ctx, Subject{}, "") }

func (p *Proposer) awaitServed(ctx context.Context, subject Subject, topicName string) error {
	failed, err := p.applyEverywhere(ctx, change{Version: p.Meta.Image().Version(), Pass: true, Subject: subject})
	if err == nil {
		err = failed[topicName]
	}
	switch {
	case err != nil && p.Lifetime.Err() != nil:
		err = errcode.New(errcode.ShuttingDown, "the change is committed and takes effect at the next startup: the broker is shutting down: %w", err)
	case err != nil && ctx.Err() != nil:
		err = errcode.New(errcode.RequestTimedOut, "the change is committed and takes effect shortly: %w", err)
	}
	return disk.StorageError(err)
}

func (p *Proposer) applyEverywhere(ctx context.Context, c change) (Failures, error) {
	if c.Subject.Name == "" {
		defer p.Fresh.spread(ctx)()
		return p.Fresh.apply(ctx, c)
	}
	elsewhere := p.enforce(ctx, c)
	failed, err := p.Fresh.apply(ctx, c)
	return failed, cmp.Or(err, elsewhere())
}

// Spread changes metadata that needs no reconciling, and returns when every broker has the change or is fenced.
func (p *Proposer) Spread(ctx context.Context, c metadata.Command) (metadata.Result, error) {
	result, err := p.Propose(ctx, c)
	if err == nil {
		err = p.enforce(ctx, change{Version: p.Meta.Image().Version()})()
	}
	return result, err
}

// Propose changes the metadata where the broker has nothing to do for it. Right after a start it waits until that can
// be done.
func (p *Proposer) Propose(ctx context.Context, c metadata.Command) (metadata.Result, error) {
	if _, registers := c.(metadata.RegisterBroker); !registers { // the floor is raised once all brokers have registered
		if err := p.Meta.Format().CheckFloor(); err != nil {
			return metadata.Result{}, err
		}
	}
	if err := cmp.Or(p.Layout.wait(ctx, c), p.room(c)); err != nil {
		return metadata.Result{}, err
	}
	if p.Refuse != nil {
		if err := p.Refuse(ctx, c); err != nil {
			return metadata.Result{}, err
		}
	}
	if p.Prepare != nil {
		var err error
		if c, err = p.Prepare(ctx, c); err != nil {
			return metadata.Result{}, err
		}
	}
	r, err := p.Meta.Propose(ctx, c)
	if err == nil {
		request.LogChange(ctx, p.Logger, c, r)
	} else if _, called := request.CallerOf(ctx); called && errcode.Is(err, errcode.RequestTimedOut) {
		request.LogCall(ctx, p.Logger, "change timed out and may have taken effect", "command", metadata.Kind(c))
	}
	return r, err
}

// room refuses a command that the disk has no room for, or that needs more open files than there may be.
func (p *Proposer) room(c metadata.Command) error {
	added, wanted := int64(0), int32(0) // partitions
	switch c := c.(type) {
	case metadata.SwitchFlow:
		for _, nested := range c.Commands {
			if err := p.room(nested); err != nil {
				return err
			}
		}
		return nil
	case metadata.CreateTopic:
		added, wanted = largestShare(max(int64(c.Partitions), 1), c.Replicas), c.Partitions
	case metadata.AlterTopic:
		wanted = c.Partitions
		if t := p.Meta.Image().Topic(c.Name); t != nil {
			added = largestShare(int64(c.Partitions)-int64(t.Partitions), c.Replicas)
		}
		if added <= 0 {
			return p.Space.NeedToFree(disk.RemoveRoom) // it may lower what retention keeps
		}
	case metadata.PutDerivation:
		image := p.Meta.Image()
		for _, source := range c.Sources() {
			t, g := image.Topic(source), c.Grouping
			if t != nil && image.Derivation(c.Name) == nil && g != nil && (g.Spans(t, nil) || g.Stateful && len(c.Inputs) > 0) {
				added = max(added, int64(t.Partitions)/int64(max(len(image.Brokers())/int(t.Replication), 1))) // of its shuffle topic
			}
		}
	case metadata.BeginRebuild:
		image := p.Meta.Image()
		all := c.StandIns
		for _, other := range c.Others {
			all = slices.Concat(all, other.StandIns)
		}
		for _, s := range all {
			if t := image.Topic(s.Topic); t != nil {
				added += int64(t.Partitions) / int64(max(len(image.Brokers())/int(t.Replication), 1))
			}
		}
	case metadata.DeleteTopic, metadata.DeletePipeline, metadata.DeleteView, metadata.DeleteDerivation, metadata.DeleteModule,
		metadata.DeleteSecret, metadata.DeleteQuota, metadata.AlterDerivation, metadata.HaltDerivation,
		metadata.SettleDerivation, metadata.RevokeToken, metadata.DeleteUser, metadata.DeleteACLs, metadata.SeedAdminToken,
		metadata.AlterConnector, metadata.HaltConnector, metadata.DeleteConnector, metadata.StopLinkedTopics, metadata.PromoteTopics,
		metadata.BeginDeployment, metadata.RenewDeployment, metadata.HoldSteps, metadata.EndDeployment, metadata.AlterPromotion,
		metadata.CancelRebuild,
		metadata.SetMaintenance,                               // it precedes the replacement of a disk
		metadata.MarkTierStore,                                // uploads free space
		metadata.AddACLs, metadata.PutUser, metadata.SetQuota: // locking a principal out must work on a full disk
		return p.Space.NeedToFree(disk.RemoveRoom)
	}
	if wanted > metadata.MaxPartitions {
		added = 0 // none is made: the answer is to say so, whatever room there is
	}
	if err := p.filesFor(added); err != nil {
		return err
	}
	return p.Space.Need(disk.ChangeRoom + added*log.FirstSegmentBytes)
}

// largestShare is the most replicas of new partitions that one broker gets. The limits of other brokers are not known, so this
// broker's stand for them. A broker that is alone has no placement, and gets all.
func largestShare(partitions int64, placement [][]string) (most int64) {
	shares := map[string]int64{}
	for _, id := range slices.Concat(placement...) {
		shares[id]++
		most = max(most, shares[id])
	}
	return cmp.Or(most, partitions)
}

const (
	// filesPerPartition are those that a partition which is written to has open: its last segment, and the next.
	filesPerPartition = 2
	// otherFiles are for databases, modules, and what is open for a moment.
	otherFiles = 32
)

// CachedSegments is how many files that are read no more stay open, of those that the data may have.
func CachedSegments(maxFiles int) int {
	const most = 1024
	if maxFiles == 0 {
		return most
	}
	return min(most, maxFiles/8)
}

// filesFor refuses partitions that would leave too few files for those that are there: they could not go on to
// another segment.
func (p *Proposer) filesFor(added int64) error {
	image := p.Meta.Image()
	there := image.Partitions()
	if len(image.Brokers()) > 1 {
		there = int64(catalog.ReplicasOf(p.Self, image))
	}
	most := max(int64(p.MaxFiles-otherFiles-CachedSegments(p.MaxFiles)), 0) / filesPerPartition
	if p.MaxFiles == 0 || added == 0 || there+added <= most {
		return nil
	}
	return errcode.New(errcode.TooManyOpenFiles, "there are %d partitions and this request adds %d, but the open "+
		"file limit allows %d; raise the limit (ulimit -n, LimitNOFILE) and restart the broker, or delete topics", there, added, most)
}

// HaltDerivation is derive.Options.Halt. It does not wait for the reconciler, which waits for the task that calls it.
func (p *Proposer) HaltDerivation(ctx context.Context, c metadata.HaltDerivation) error {
	_, err := p.Propose(ctx, c)
	return err
}

// SkipRecord is derive.Options.Skip. Like HaltDerivation, it does not wait for the reconciler.
func (p *Proposer) SkipRecord(ctx context.Context, c metadata.AlterDerivation) error {
	_, err := p.Propose(ctx, c)
	return err
}

// NoteRoutes is derive.FlowOptions.NoteRoutes.
func (p *Proposer) NoteRoutes(ctx context.Context, c metadata.NoteRoutes) error {
	_, err := p.Propose(ctx, c)
	return err
}
