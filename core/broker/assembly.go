package broker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/backup"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/custody"
	"github.com/wasmill/wasmill/core/broker/internal/derivestate"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/broker/internal/intake"
	"github.com/wasmill/wasmill/core/broker/internal/maintenance"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/rebuild"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/search"
	"github.com/wasmill/wasmill/core/broker/internal/tiering"
	"github.com/wasmill/wasmill/core/cluster/reassign"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/statestore"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/store"
)

const (
	defaultMaxTableBytes = 4 << 30
	defaultMaxStateBytes = 4 << 30
)

// assembly opens, connects, starts and closes the parts of a broker. It owns the stores and the background work, and
// serves no requests.
type assembly struct {
	services

	opts      Options
	startedAt time.Time

	// The parts that the services share.
	space      *disk.Space
	journal    *log.Journal
	stable     *stable.Store
	stateStore *statestore.Store
	rebuilds   *rebuild.Driver
	tableStore *statestore.Store
	files      *admin.ModuleFiles
	loader     *transform.Loader
	catalog    *catalog.Catalog
	leaders    *remote.Leaders
	opener     *reconcile.Opener
	origins    *produce.Origins
	lanes      *intake.Lanes
	fresh      *reconcile.Freshness
	changes    *reconcile.Proposer
	succession *cluster.Succession
	outbound   *outbound.Dialer
	aws        *awsauth.Grant
	origin     *custody.Origin

	// Background work.
	reconciler  *reconcile.Reconciler
	manager     *derive.Manager
	changelogs  derivestate.Changelogs
	lookups     *lookup.Manager
	settler     *admin.Settler
	intake      *intake.Watcher
	maintenance *maintenance.Maintenance
	compaction  *maintenance.Compaction
	tiering     *tiering.Service
	repairer    *maintenance.Repairer
	elector     *reassign.Elector
	healer      *cluster.Healer
	rejoiner    *cluster.Rejoiner
	internal    map[string]coordination.InternalTopic // by name

	ctx    context.Context // ends when the broker closes
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	closeOnce sync.Once
	closeErr  error
}

func newAssembly(o Options) *assembly {
	a := &assembly{opts: o, startedAt: time.Now(), catalog: catalog.New()}
	a.id, a.logger = raft.ServerID(o.BrokerID), o.Logger
	a.ctx, a.cancel = context.WithCancel(context.Background())
	return a
}

func (a *assembly) open(ctx context.Context) (err error) {
	o := a.opts
	if a.aws, err = awsauth.NewGrant(o.AllowAWSIdentity, os.Getenv); err != nil {
		return fmt.Errorf("open broker: the users of the AWS identity: %w", err)
	}
	if a.outbound, err = outbound.NewDialer(o.AllowOutbound); err == nil && o.Outbound != nil {
		err = a.outbound.Configure(*o.Outbound)
	}
	if err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	if err := a.openTier(); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	if a.dir, err = datadir.Open(o.FS, o.DataDir, o.Version, o.BrokerID); err != nil {
		return err
	}
	a.openOrigin()
	a.composeMembership()
	if err := a.member.OpenPeers(ctx, a.elector.Notify); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	cluster.FenceReplaced(a.member)
	if err := a.openStores(); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	err = a.member.OpenMetadata(ctx, a.stable)
	a.meta = a.member.Meta // Close needs it after an error too
	if err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	if n := len(a.meta.Image().Brokers()); n > 1 && a.member.Node == nil {
		return fmt.Errorf("open broker: %w: it is one of %d brokers", ErrUnreachable, n)
	}
	a.compose()
	if err := a.raiseAlone(ctx); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	if err := a.firstPass(ctx); err != nil {
		return err
	}
	// The files decide, because the image of a cluster member lacks the latest modules until there is a leader.
	if err := a.engine.SweepCache(a.files.Store.Has); err != nil {
		a.logger.Warn("cannot remove unused compiled code; retrying at the next startup", "error", err)
	}
	return nil
}

// raiseAlone raises the format version of a broker that needs no other to do so. A member of a cluster does that after its
// start, because the others may wait for it.
func (a *assembly) raiseAlone(ctx context.Context) error {
	if !a.fresh.IsCurrent() {
		return nil
	}
	err := cluster.Upgrader{Cluster: a.cluster}.Raise(ctx)
	if a.meta.Format().CheckFloor() == nil {
		return nil // Upgrader.Run retries, for example when a full disk has room again
	}
	return err
}

// firstPass serves what the metadata says, as far as that succeeds: partitions that cannot be opened are tried
// again while the others serve. Only a topic of which nothing can be served, as its configuration is not
// understood, makes the start fail.
func (a *assembly) firstPass(ctx context.Context) error {
	failed := a.reconciler.Pass(ctx)
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	maps.DeleteFunc(failed, func(name string, _ error) bool { return a.catalog.Table().Topics.Get(name) != nil })
	return failed.Joined()
}

// openStores opens what the parts keep their files in.
func (a *assembly) openStores() (err error) {
	o := a.opts
	a.space = disk.Open(o.FS, o.DataDir, a.dir, o.RecycleBytes, a.logger)
	if a.stable, err = stable.Open(o.FS, a.dir.Stable()); err != nil {
		return err
	}
	journal := reconcile.JournalOpener{ID: a.id, FS: o.FS, Dir: a.dir, Stable: a.stable, Logger: a.logger}
	if a.journal, err = journal.Open(o.JournalBytes); err != nil {
		return err
	}
	if err := a.openState(); err != nil {
		return err
	}
	modules, err := store.Open(o.FS, a.dir.Modules())
	if err != nil {
		return err
	}
	a.files = &admin.ModuleFiles{
		Store: modules, Peers: a.member.Peers, Others: a.member.Directory.Others,
		Image: func() *metadata.Image { return a.meta.Image() }, // the metadata opens later
	}
	o.Engine.CacheDir, o.Engine.FS, o.Engine.Logger, o.Engine.Observer = a.dir.CompileCache(), o.FS, a.logger, o.Observer
	o.Engine.Trusted = search.IsPlugin
	a.engine, err = engine.New(o.Engine)
	return err
}

// openState prepares the local stores. Pebble cannot use a vfs.FS, so a simulated one gets stores in memory. Tables have
// a smaller store of their own, because their cache of rows is outside it.
func (a *assembly) openState() (err error) {
	var derivations, tables string
	if a.opts.FS == vfs.OS() {
		dir := path.Join(a.dir.Root(), "state-cache")
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("discard the local copies of state and tables: %w", err)
		}
		derivations, tables = path.Join(dir, "derivations"), path.Join(dir, "tables")
	}
	state := cmp.Or(a.opts.StateMemoryBytes, a.opts.Admission.Plan().Size(admission.State))
	memory := admission.NewPlan(admission.Settings{Sizes: map[string]int64{admission.State: state}})
	if a.stateStore, err = statestore.Open(derivations, statestore.StateBudget(state), a.logger); err == nil {
		a.tableStore, err = statestore.Open(tables, statestore.EvenBudget(memory.Size(admission.Tables)), a.logger)
	}
	return err
}

// start runs the background work and begins to answer other brokers.
func (a *assembly) start(ctx context.Context) {
	o := a.opts
	a.tasks.Go(a.reconciler.Run)
	a.tasks.Go(a.reconciler.WatchMetadata)
	a.tasks.Go(a.maintenance.Run)
	a.tasks.Go(func() { a.journal.Run(a.ctx) })
	a.tasks.Go(a.compaction.Run)
	a.tasks.Go(func() { a.tiering.Run(a.ctx) })
	a.tasks.Go(func() { a.custody.Run(a.ctx) })
	a.tasks.Go(a.settler.Run)
	a.tasks.Go(func() { a.intake.Run(a.ctx) })
	a.tasks.Go(a.deployments.Run)
	a.tasks.Go(func() { a.rebuilds.Run(a.ctx) })
	a.tasks.Go(func() { a.changelogs.Run(a.ctx) })
	a.tasks.Go(func() { a.lookups.Run(a.ctx) })
	a.tasks.Go(func() { a.repairer.Run(a.ctx) })
	scrubber := maintenance.Scrubber{Broker: o.BrokerID, Catalog: a.catalog, Interval: o.ScrubInterval, Rate: o.ScrubRate}
	a.tasks.Go(func() { scrubber.Run(a.ctx) })
	for _, t := range a.internal {
		a.tasks.Go(func() { t.Run(a.ctx) })
	}
	a.tasks.Go(func() { a.transactions.Watch(a.ctx) })
	a.tasks.Go(func() { a.consumers.WatchGaps(a.ctx) })
	a.tasks.Go(func() { a.healer.Run(a.ctx) })
	a.tasks.Go(func() { a.rejoiner.Run(a.ctx) })
	a.answerPeers()
	a.startBackups()
	a.links.Restorer, a.links.StepOffsets = a.backups, a.deployments.ReaderOffsets
	a.tasks.Go(func() { a.connectors.Run(a.ctx) })
	a.tasks.Go(func() { a.links.WatchPromoted(a.ctx) })
	a.startSecrets()
	if a.member.Node != nil {
		a.changes.Renewals.Listen()
		a.tasks.Go(a.cluster.WatchCatchUp)
		a.tasks.Go(a.member.WatchOutdated)
	}
	a.cluster.JoinPeers()
	a.tasks.Go(func() { a.fresh.Lease.Run(a.ctx) })
	a.tasks.Go(func() {
		upgrader := cluster.Upgrader{Cluster: a.cluster}
		if !a.fresh.IsCurrent() {
			upgrader.AwaitFloor(a.ctx)
			a.fresh.Start(a.ctx)
		}
		upgrader.Run(a.ctx)
	})
	a.startSecurity(ctx)
}

func (a *assembly) startBackups() {
	a.backups = backup.New(&backup.Service{
		ID: a.id, Peers: a.member.Peers, Directory: a.member.Directory, Catalog: a.catalog, Image: a.meta.Image,
		Refresh: a.fresh.Refresh, ReadModule: a.files.Get,
		Topics: a.topics, Loader: a.loader, FS: a.opts.FS, DataDir: a.dir.Root(), Original: a.origin.Check, Logger: a.logger,
	})
	a.tasks.Go(func() { a.backups.Run(a.ctx) })
}
