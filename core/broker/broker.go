package broker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/wasmill/wasmill/core/admission"
	"github.com/wasmill/wasmill/core/controller"
	"github.com/wasmill/wasmill/core/datadir"
	"github.com/wasmill/wasmill/core/derive"
	"github.com/wasmill/wasmill/core/internal/statebudget"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/reassign"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/core/witness"
	"github.com/wasmill/wasmill/raftstore/group"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/peer"
	"github.com/wasmill/wasmill/raftstore/stable"
	"github.com/wasmill/wasmill/raftstore/transport"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/engine"
	"github.com/wasmill/wasmill/wasm/store"
)

// Options open a broker. Only DataDir and Logger must be set.
type Options struct {
	DataDir   string
	FS        vfs.FS // nil: the operating system's
	BrokerID  string // "" for "1"
	Advertise string // address under which clients reach this broker
	Version   string
	Logger    *slog.Logger
	Peer      PeerOptions
	Peers     Peers        // in place of a node at Peer.Listener; for tests
	Observer  Observer     // nil: nothing is observed
	Tracer    trace.Tracer // nil: nothing is traced

	// CoordinatorStateBytes limits the memory for the state of consumer groups, transactions and queues; 0 for 128 MiB.
	CoordinatorStateBytes int64

	Admission    *admission.Controller // memory of requests; nil: one of the default size
	RecycleBytes int64                 // dropped segment files kept for reuse; 0 for 256 MiB, -1 for none
	MoveRate     int64                 // bytes a second that new replicas get from this broker; 0 for no limit

	CompactTableBytes int64 // memory for the keys of the log that is being compacted; 0 for 128 MiB
	CompactRate       int64 // bytes a second that compaction reads and writes; 0 for no limit

	MaxFiles      int            // that the data may have open; 0: no limit is known
	MaintainEvery time.Duration  // retention and snapshots; 0 for 30 s
	Engine        engine.Options // of transforms; where code is cached and who is told are the broker's to say
}

func (o Options) withDefaults() Options {
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	if o.BrokerID == "" {
		o.BrokerID = "1"
	}
	if o.Observer == nil {
		o.Observer = noopObserver{}
	}
	if o.Tracer == nil {
		o.Tracer = noop.Tracer{}
	}
	if o.Admission == nil {
		o.Admission = admission.Default()
	}
	if o.RecycleBytes == 0 {
		o.RecycleBytes = 256 << 20
	}
	if o.CompactTableBytes == 0 {
		o.CompactTableBytes = 128 << 20
	}
	if o.MaintainEvery == 0 {
		o.MaintainEvery = 30 * time.Second
	}
	return o
}

// Broker is safe for concurrent use. Its methods' errors are, or wrap, *errcode.Error.
//
// It puts the parts together and answers requests. The parts know nothing of it: the way in is writer, the way
// out reader, both look into the catalog, which the reconciler keeps to what the metadata says.
type Broker struct {
	opts      Options
	id        raft.ServerID
	logger    *slog.Logger
	startedAt time.Time

	derivationWait time.Duration // the constant, but in tests

	dir         *datadir.Dir
	identity    datadir.Identity
	space       *space
	stable      *stable.Store
	modules     *moduleFiles
	engine      *engine.Engine
	meta        *controller.Controller
	ids         *controller.ProducerIDs
	catalog     *catalog
	opener      *opener
	loader      *transform.Loader
	derivations *derive.Manager
	reconciler  *reconciler
	changes     *proposer
	maintenance *maintenance
	compaction  *compaction
	settler     *settler
	repairer    *repairer
	leaders     *leaders
	fresh       *freshness
	node        *peer.Node // nil for a broker that stays alone, as is network
	network     *transport.Network
	directory   *directory
	witness     *witness.Witness
	mover       *reassign.Mover
	balancer    *reassign.Balancer
	elector     *reassign.Elector
	writer      *writer
	reader      *reader
	uploads     *guests                  // memory for modules that are compiled
	internal    map[string]internalTopic // by name
	stateBudget *statebudget.Budget      // shared by all coordinators
	consumers   *groups
	queues      *queues

	transactions *transactions

	removed chan struct{} // see Removed
	leaving sync.Once     // closes removed

	ctx    context.Context // ends when the broker closes
	cancel context.CancelFunc
	tasks  sync.WaitGroup
	close  func(context.Context) error
}

// ErrUnreachable means that a member of a cluster cannot listen for the others.
var ErrUnreachable = errors.New("the other brokers of the cluster cannot reach this one")

// Open opens the data directory, making it when missing, starts every local partition and returns
// when those serve that can. A second broker on the same directory is refused.
func Open(ctx context.Context, o Options) (*Broker, error) {
	o = o.withDefaults()
	b := &Broker{opts: o, id: raft.ServerID(o.BrokerID), logger: o.Logger, startedAt: time.Now(), catalog: newCatalog(), derivationWait: derivationWait, removed: make(chan struct{})}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	b.elector = reassign.NewElector(reassign.Elector{Self: b.id, Groups: b.groups, Reachable: b.reaches, Led: b.ledElsewhere, Logger: b.logger})
	var once sync.Once
	var closed error
	b.close = func(ctx context.Context) error {
		once.Do(func() { closed = b.shutdown(ctx) })
		return closed
	}
	if err := b.open(ctx); err != nil {
		return nil, errors.Join(err, b.Close(ctx))
	}
	b.tasks.Go(b.reconciler.run)
	b.tasks.Go(b.reconciler.watchMetadata)
	b.tasks.Go(b.maintenance.run)
	b.tasks.Go(b.compaction.run)
	b.tasks.Go(b.settler.run)
	b.tasks.Go(func() { b.repairer.run(b.ctx) })
	for _, t := range b.internal {
		b.tasks.Go(func() { t.run(b.ctx) })
	}
	b.tasks.Go(func() { b.transactions.watch(b.ctx) })
	b.joinPeers()
	if !b.fresh.isCurrent() {
		b.tasks.Go(func() { b.fresh.start(b.ctx) })
	}
	return b, nil
}

func (b *Broker) open(ctx context.Context) (err error) {
	o := b.opts
	if b.dir, err = datadir.Open(o.FS, o.DataDir, o.Version, o.BrokerID); err != nil {
		return err
	}
	if err := b.openPeers(ctx); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	if err := b.openStores(); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	if err := b.openMetadata(ctx); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	if n := len(b.meta.Image().Brokers()); n > 1 && b.node == nil {
		return fmt.Errorf("open broker: %w: it is one of %d brokers", ErrUnreachable, n)
	}
	b.compose()
	b.repairer = newRepairer(b)
	if err := b.firstPass(ctx); err != nil {
		return err
	}
	if err := b.engine.SweepCache(b.meta.Image().HasHash); err != nil {
		b.logger.Warn("compiled code that nobody uses is not removed; the next start tries again", "error", err)
	}
	return nil
}

// firstPass serves what the metadata says, as far as that succeeds: partitions that cannot be opened are tried
// again while the others serve. Only a topic of which nothing can be served, as its configuration is not
// understood, makes the start fail.
func (b *Broker) firstPass(ctx context.Context) error {
	failed := b.reconciler.pass(ctx)
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("open broker: %w", err)
	}
	maps.DeleteFunc(failed, func(name string, _ error) bool { return b.catalog.table().topics.Get(name) != nil })
	return failed.joined()
}

// openStores opens what the parts keep their files in.
func (b *Broker) openStores() (err error) {
	o := b.opts
	b.openSpace()
	if b.stable, err = stable.Open(o.FS, b.dir.Stable()); err != nil {
		return err
	}
	b.opener = &opener{
		id: b.id, fs: o.FS, dir: b.dir, logger: b.logger, observer: o.Observer, rolled: make(chan struct{}, 1),
		appends: o.Admission.Appends, transport: b.transport, readyWait: readyWait, stable: b.stable, recycler: b.space.recycler,
		segments: log.NewSegmentCache(cachedSegments(o.MaxFiles)),
		catchUp:  throttle(o.MoveRate),
		ended:    b.ended, onLeader: func(bool) { b.mover.Notify() },
	}
	modules, err := store.Open(o.FS, b.dir.Modules())
	if err != nil {
		return err
	}
	b.modules = &moduleFiles{Store: modules, peers: o.Peers, others: b.others}
	o.Engine.CacheDir, o.Engine.FS, o.Engine.Logger, o.Engine.Observer = b.dir.CompileCache(), o.FS, b.logger, o.Observer
	b.engine, err = engine.New(o.Engine)
	return err
}

// openSpace opens what is given up for want of space, and makes some for the start. A broker can do without either:
// then it is told that the disk is full earlier.
func (b *Broker) openSpace() {
	o := b.opts
	b.space = &space{fs: o.FS, dir: o.DataDir, logger: b.logger}
	var err error
	if b.space.ballast, err = b.dir.OpenBallast(); err != nil {
		b.logger.Warn("no space is kept for a full disk until the next start", "error", err)
	}
	if o.RecycleBytes > 0 {
		if b.space.recycler, err = log.OpenRecycler(o.FS, b.dir.Recycle(), o.RecycleBytes); err != nil {
			b.logger.Warn("dropped segment files are not kept for reuse until the next start", "error", err)
		}
	}
	b.space.make(startRoom, 0)
	b.space.renew()
}

// transport is that of a Raft group. A broker that stays alone has nobody to talk to.
func (b *Broker) transport(name string) group.Transport {
	if b.network == nil {
		return transport.NewLocal(b.id)
	}
	return b.network.Group(name)
}

// openMetadata opens the metadata group. It waits for the group's leadership only if the image may not be the newest
// otherwise, or the cluster has no id yet.
func (b *Broker) openMetadata(ctx context.Context) (err error) {
	b.meta, err = controller.Open(controller.Options{
		Dir: b.dir.Metadata(), FS: b.opts.FS, ID: b.id, Stable: b.stable.Group(controller.GroupName), Join: b.identity.Joined, Forwarder: forwarder{b.opts.Peers},
		Transport: b.transport, Logger: b.logger,
	})
	if err != nil {
		return err
	}
	image := b.meta.Image
	b.directory.image.Store(&image)
	if err := b.dir.RecordBroker(b.meta.Members()); errors.Is(err, datadir.ErrOtherBroker) {
		return err // it would wait for a leader in vain
	} else if err != nil {
		b.logger.Warn("whose data directory this is could not be recorded; the next start tries again", "error", err)
	}
	if b.identity.Joined || len(b.meta.Members()) > 1 {
		return b.awaitMembership(ctx)
	}
	if !b.meta.Complete() || b.meta.Image().ClusterID() == "" {
		wait, cancel := context.WithTimeout(ctx, readyWait)
		defer cancel()
		if err := b.meta.WaitReady(wait); err != nil {
			return err
		}
		if err := nameCluster(ctx, b.meta); err != nil {
			return err
		}
	}
	if err := b.dir.RecordCluster(b.meta.Image().ClusterID()); err != nil {
		b.logger.Warn("to which cluster the data belongs could not be recorded; the next start tries again", "error", err)
	}
	return nil
}

// awaitMembership waits until this broker's image of the metadata is one of after it joined: what came before concerns
// others.
func (b *Broker) awaitMembership(ctx context.Context) error {
	defer time.AfterFunc(2*membershipLook, func() {
		b.logger.Warn("this broker waits for the metadata from the others; check that they reach its peer address, "+
			"and that all or none have certificates, which name their addresses; their logs say what fails", "peer", b.opts.Peer.Address)
	}).Stop()
	for image := b.meta.Image(); !b.isMember(image); {
		next, err := b.nextImage(ctx, image)
		if err != nil {
			return fmt.Errorf("wait for the metadata of the cluster: %w", err)
		}
		image = next
	}
	return nil
}

// compose connects the parts.
func (b *Broker) compose() {
	o, unpack := b.opts, record.NewBudget(b.opts.Admission.Unpack)
	shares := &guestShares{all: o.Admission.Guests, unpack: unpack}
	b.uploads = shares.part()
	measured := phases{tracer: o.Tracer, observer: o.Observer}
	b.leaders = &leaders{
		peers: o.Peers, reachable: b.directory.reachable, alone: func() bool { return len(b.others()) == 0 },
		version: func() uint64 { return b.meta.Image().Version() }, lifetime: b.ctx, wait: leaderWait,
	}
	b.internal = map[string]internalTopic{}
	b.stateBudget = statebudget.New(o.CoordinatorStateBytes)
	b.transactions = newTransactions(b)
	to := destinations{catalog: b.catalog, phases: measured, image: b.meta.Image, leaders: b.leaders, transactions: b.transactions}
	b.loader = transform.NewLoader(transform.LoaderOptions{
		Engine: b.engine, Modules: b.modules, Image: b.meta.Image, Logger: b.logger,
	})
	b.writer = &writer{
		destinations: to, observer: o.Observer, unpack: unpack, guests: shares,
		loader: b.loader, routing: new(routingLocks),
	}
	b.reader = &reader{
		catalog: b.catalog, leaders: b.leaders, phases: measured, observer: o.Observer, loader: b.loader,
		answers: o.Admission.Answers, guests: shares, ownPipelines: shares.part(), lifetime: b.ctx,
	}
	b.settler = &settler{due: make(chan struct{}, 1), every: o.MaintainEvery, logger: b.logger, lifetime: b.ctx}
	b.derivations = derive.NewManager(derive.Options{
		Topics: to, Loader: b.loader, Budget: shares.part().unpack, Logger: b.logger, AtStart: b.meta.Image().Derivations(),
		OnSettled: b.settler.notify, Route: measured.route, Halt: b.haltDerivation,
	})
	b.reconciler = newReconciler(reconciler{
		meta: b.meta, catalog: b.catalog, opener: b.opener, loader: b.loader, derivations: b.derivations,
		logger: b.logger, lifetime: b.ctx, retries: newRetries(o.MaintainEvery), joined: b.identity.Joined, opened: b.elector.Notify,
	})
	b.fresh = &freshness{
		meta: b.meta, catalog: b.catalog, reconciler: b.reconciler, leaders: b.leaders, others: b.others, turns: make(chan struct{}, refreshes),
		current: make(chan struct{}),
	}
	if !b.identity.Joined && len(b.meta.Members()) <= 1 {
		close(b.fresh.current) // nobody else makes any metadata
	}
	b.reconciler.current = b.fresh.isCurrent
	b.writer.refresh, b.reader.fresh = b.fresh.refresh, b.fresh
	b.changes = &proposer{
		self: string(b.id),
		meta: b.meta, reconciler: b.reconciler, fresh: b.fresh, space: b.space, maxFiles: o.MaxFiles, logger: b.logger, lifetime: b.ctx,
	}
	b.settler.settled, b.settler.propose = b.settled, b.changes.propose
	b.ids = controller.NewProducerIDs(b.changes.propose)
	b.mover = reassign.New(reassign.Options{
		Self: b.id, Led: b.led, Reachable: b.directory.reachable, Refresh: b.fresh.refresh, Propose: b.changes.propose, Logger: b.logger,
	})
	b.balancer = &reassign.Balancer{
		Leads: func() bool { return b.meta.Leader() == b.id }, Image: b.meta.Image, Unreachable: b.directory.unreachableNow,
		Propose: b.changes.propose, Logger: b.logger,
	}
	b.compaction = newCompaction(b)
	b.consumers = newGroups(b)
	b.queues = newQueues(b)
	b.maintenance = &maintenance{
		catalog: b.catalog, rolled: b.opener.rolled, every: o.MaintainEvery, logger: b.logger, lifetime: b.ctx,
		space: b.space, fresh: b.fresh, done: b.compaction.notify,
	}
}

// nameCluster gives a new cluster its id.
func nameCluster(ctx context.Context, meta *controller.Controller) error {
	if meta.Image().ClusterID() != "" {
		return nil
	}
	_, err := meta.Propose(ctx, metadata.SetClusterInfo{ClusterID: rand.Text()})
	return err
}
