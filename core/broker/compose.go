package broker

import (
	"cmp"
	"context"
	"path"

	"golang.org/x/sync/semaphore"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/accounts"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/authn"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/derivestate"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/intake"
	"github.com/wasmill/wasmill/core/broker/internal/lease"
	"github.com/wasmill/wasmill/core/broker/internal/links"
	"github.com/wasmill/wasmill/core/broker/internal/maintenance"
	"github.com/wasmill/wasmill/core/broker/internal/peerserver"
	"github.com/wasmill/wasmill/core/broker/internal/position"
	"github.com/wasmill/wasmill/core/broker/internal/preflight"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/search"
	"github.com/wasmill/wasmill/core/broker/internal/sharegroups"
	"github.com/wasmill/wasmill/core/broker/internal/sinks"
	"github.com/wasmill/wasmill/core/broker/internal/tables"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/cluster/reassign"
	"github.com/wasmill/wasmill/core/consume/queues"
	"github.com/wasmill/wasmill/core/consume/statebudget"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/stream/derive"
	"github.com/wasmill/wasmill/core/stream/lookup"
	"github.com/wasmill/wasmill/core/stream/transform"
	"github.com/wasmill/wasmill/raftstore/log"
)

// composeMembership creates the parts that must exist before other brokers can connect.
func (a *assembly) composeMembership() {
	a.member = cluster.NewMembership(&cluster.Membership{
		ID: a.id, FS: a.opts.FS, Dir: a.dir, Options: a.opts.Peer, Peers: a.opts.Peers,
		Logger: a.logger, Tasks: &a.tasks, Lifetime: a.ctx, HoldVersion: a.opts.HoldFormatVersion,
	})
	a.succession = &cluster.Succession{Member: a.member, Catalog: a.catalog}
	a.elector = reassign.NewElector(reassign.Elector{
		Self: a.id, Groups: a.succession.Groups, Reachable: a.succession.Reaches, Led: a.succession.LedElsewhere,
		Logger: a.logger,
	})
}

// compose connects the parts, once the stores and the metadata are open. None of them runs yet.
func (a *assembly) compose() {
	o, meta, brokers := a.opts, a.meta, a.member.Directory
	shares := &catalog.GuestShares{All: o.Admission.Guests, Unpack: record.NewBudget(o.Admission.Unpack)}
	a.leaders = &remote.Leaders{
		Peers: a.member.Peers, Reachable: brokers.Reachable, Alone: func() bool { return len(brokers.Others()) == 0 },
		Version: func() uint64 { return meta.Image().Version() }, Lifetime: a.ctx, Wait: remote.LeaderWait,
	}
	a.loader = transform.NewLoader(transform.LoaderOptions{
		Engine: a.engine, Modules: a.files, Image: meta.Image, Logger: a.logger, TrustedKeys: o.ModuleKeys,
		ViewCacheBytes: o.Admission.Plan().Size(admission.ViewCache),
	})
	a.transactions = new(coordination.Transactions) // completed by composeCoordination
	a.links = new(links.Service)                    // completed by composeLinks
	a.delays, a.lanes = intake.NewDelays(a.catalog), &intake.Lanes{Catalog: a.catalog}
	to := produce.Destinations{
		Catalog: a.catalog, Phases: request.Phases{Tracer: o.Tracer, Observer: o.Observer}, Image: meta.Image,
		Leaders: a.leaders, Transactions: a.transactions, Note: a.note, Workers: semaphore.NewWeighted(produce.MaxRouteWorkers),
	}
	a.composeReconciler(to, shares)
	a.writer = produce.NewWriter(&produce.Writer{
		ManualTime:   a.opts.ManualTime,
		Destinations: to, Fresh: a.fresh, Loader: a.loader, Observer: o.Observer, Lanes: a.lanes, Changes: a.changes,
		Bodies: o.Admission.Bodies, Unpack: shares.Unpack, Guests: shares,
	})
	a.reader = &fetch.Reader{
		Catalog: a.catalog, Leaders: a.leaders, Fresh: a.fresh, Phases: to.Phases, Observer: o.Observer,
		Loader: a.loader, Answers: o.Admission.Answers, Guests: shares, OwnPipelines: shares.Part(), Lifetime: a.ctx,
	}
	a.origins = &produce.Origins{
		Meta: a.meta, Fresh: a.fresh, Writer: a.writer, Manager: a.manager, Lifetime: a.ctx,
	}
	a.opener.Ended = a.origins.Ended
	a.composeMaintenance()
	a.composeAdmin(shares)
	a.composeTiering()
	a.composeSecurity()
	a.composeSecrets()
	a.composeState()
	a.composeCoordination()
	a.composeTables(shares)
	a.composeChecker(shares)
	a.composeCluster()
	a.composeHealing()
	a.composeIntake()
	a.composeConnectors()
	a.composeDeployments()
	a.composeRebuilds(shares)
	a.composeCustody()
	a.changes.Refuse = func(ctx context.Context, c metadata.Command) error {
		if err := (sinks.Cycles{Sinks: a.sinks}).Refuse(ctx, c); err != nil {
			return err
		}
		return a.queues.ProtectDelayedJobs(ctx, c)
	}
}

// composeReconciler creates the parts that change the metadata and apply it to this broker.
func (a *assembly) composeReconciler(to produce.Destinations, shares *catalog.GuestShares) {
	o, joined := a.opts, a.member.Identity.Joined
	a.changes = &reconcile.Proposer{
		Self: string(a.id), Meta: a.meta, Space: a.space, MaxFiles: o.MaxFiles, Logger: a.logger, Lifetime: a.ctx,
	}
	a.changes.Renewals = &reconcile.Renewals{Self: a.id, Meta: a.meta, Peers: a.member.Peers}
	refresh := func(ctx context.Context) error { return cmp.Or(a.meta.Refresh(ctx), a.meta.Format().CheckFloor()) }
	held := lease.New(lease.Source{Refresh: refresh, Image: a.meta.Image, Alone: func() bool {
		return len(a.meta.Members()) <= 1 && len(a.meta.Image().Brokers()) <= 1 && (!joined || a.fresh.IsCurrent())
	}})
	a.ids = controller.NewProducerIDs(a.changes.Propose)
	a.settler = admin.NewSettler(&admin.Settler{
		Propose: a.changes.Propose, Every: o.MaintainEvery, Logger: a.logger, Lifetime: a.ctx,
	})
	a.opener = reconcile.NewOpener(&reconcile.Opener{
		ID: a.id, FS: o.FS, Dir: a.dir, Stable: a.stable, Recycler: a.space.Recycler, Transport: a.member.Transport,
		Segments: log.NewSegmentCache(reconcile.CachedSegments(o.MaxFiles)), Appends: o.Admission.Appends,
		Tier: a.tier, Journal: a.journal, CatchUp: maintenance.Throttle(o.MoveRate), Observer: o.Observer, Logger: a.logger,
	})
	a.reconciler = reconcile.NewReconciler(reconcile.Reconciler{
		Meta: a.meta, Catalog: a.catalog, Opener: a.opener, Loader: a.loader, Lease: held, Joined: joined,
		Retries: reconcile.NewRetries(o.MaintainEvery), Opened: a.elector.Notify, Logger: a.logger, Lifetime: a.ctx,
	})
	a.manager = derive.NewManager(derive.Options{
		Topics: to, Loader: a.loader, Budget: shares.Part().Unpack, AtStart: metadata.StepsOf(a.meta.Image().Running()),
		State: &derive.StateOptions{
			Changelogs: &a.changelogs, Store: a.stateStore, MaxBytes: cmp.Or(o.MaxStateBytes, defaultMaxStateBytes),
		},
		AnswerLogs: derivestate.AnswerLogs{Changelogs: &a.changelogs},
		OnSettled:  a.settler.Notify, Route: to.Phases.Route, Halt: a.changes.HaltDerivation, Logger: a.logger,
		Load: a.reconciler.LoadDerivation, Guard: a.reconciler.DerivationGuard, ManualTime: o.ManualTime,
		NoteStrays: a.noteStrays, Skip: a.changes.SkipRecord,
		Write: produce.Inbound{Destinations: to, Guests: shares}.WriteDerived,
		Flow: &derive.FlowOptions{
			LinkCurrent: a.links.Current, LinkLanes: a.links.Lanes, NoteRoutes: a.changes.NoteRoutes,
			SinceDelay: a.delays.Since, Lanes: a.lanes, UnstoredFed: a.links.UnstoredFed, StoreFed: a.links.StoreFed,
			Unforeseen: func(ctx context.Context, derivation, topic string) (string, error) { // a.lookups is set later
				return a.lookups.Unforeseen(ctx, derivation, topic)
			},
		},
	})
	a.reconciler.Derivations = a.manager
	a.fresh = reconcile.NewFreshness(&reconcile.Freshness{
		Meta: a.meta, Catalog: a.catalog, Reconciler: a.reconciler, Lease: held, Leaders: a.leaders,
		Others: a.member.Directory.Others,
	}, !joined && len(a.meta.Members()) <= 1)
	a.changes.Reconciler, a.changes.Fresh = a.reconciler, a.fresh
}

func (a *assembly) composeMaintenance() {
	o := a.opts
	readers := &maintenance.Readers{
		Catalog: a.catalog, Image: a.meta.Image, Every: o.MaintainEvery, Logger: a.logger,
		Queues: func(ctx context.Context) ([]queues.View, error) { return a.queues.Views(ctx) }, // a.queues is set later
	}
	a.compaction = maintenance.NewCompaction(&maintenance.Compaction{
		Catalog: a.catalog, TableBytes: o.CompactTableBytes, Rate: o.CompactRate,
		Observer: o.Observer, Logger: a.logger, Lifetime: a.ctx, Readers: readers,
		Holds: func(topic, origin string) bool { return derivestate.HoldsCompaction(a.meta.Image(), topic, origin) },
	})
	a.maintenance = &maintenance.Maintenance{
		Catalog: a.catalog, Rolled: a.opener.Rolled, Every: o.MaintainEvery, Logger: a.logger, Lifetime: a.ctx,
		Space: a.space, Journal: a.journal, Fresh: a.fresh, Readers: readers,
		Deadlines: &maintenance.Deadlines{
			Catalog: a.catalog, Every: o.MaintainEvery, Logger: a.logger,
			Reads: func(topic, origin string) bool { return derivestate.Reads(a.meta.Image(), topic, origin) },
			Owner: func(topic string) string { return derivestate.Owner(a.meta.Image(), topic) },
		},
	}
	a.repairer = maintenance.NewRepairer(&maintenance.Repairer{
		Catalog: a.catalog, Reconciler: a.reconciler, Peers: a.member.Peers, Pace: maintenance.Throttle(o.MoveRate),
		Logger: a.logger,
	})
}

func (a *assembly) composeAdmin(shares *catalog.GuestShares) {
	a.topics = &admin.Topics{
		ID: a.id, Directory: a.member.Directory, Leaders: a.leaders, Meta: a.meta, Catalog: a.catalog,
		Fresh: a.fresh, Changes: a.changes, Writer: a.writer, Logger: a.logger,
		Formed: a.member.AwaitFormed,
	}
	a.modules = &admin.Modules{
		ID: a.id, Meta: a.meta, Catalog: a.catalog, Reconciler: a.reconciler, Changes: a.changes,
		Writer: a.writer, Engine: a.engine, Loader: a.loader, Files: a.files, Uploads: shares.Part(),
		TrustedKeys: a.opts.ModuleKeys,
		Logger:      a.logger, Lifetime: a.ctx,
	}
	a.transforms = &admin.Transforms{
		Peers: a.member.Peers, Meta: a.meta, Catalog: a.catalog, Fresh: a.fresh, Changes: a.changes,
		Loader: a.loader, Topics: a.topics,
		Accounts: &admin.Accounts{Peers: a.member.Peers, Meta: a.meta, Catalog: a.catalog, Fresh: a.fresh, Manager: a.manager},
	}
	a.derivations = &admin.Derivations{
		Topics: a.topics, Leaders: a.leaders, Meta: a.meta, Fresh: a.fresh, Changes: a.changes, Transforms: a.transforms,
		Manager: a.manager, DerivationWait: admin.DerivationWait, Lifetime: a.ctx,
	}
	a.settler.Settled, a.changes.Prepare = a.derivations.Settled, admin.RowOrder{Topics: a.topics}.Prepare
}

func (a *assembly) composeSecurity() {
	o, meta := a.opts.Auth, a.meta
	g := &access.Guard{
		Mode: o.Mode, Image: meta.Image, Refresh: a.fresh.Refresh, Catalog: a.catalog, Lease: a.fresh.Lease, Logger: a.logger,
	}
	a.guard, a.rules, a.readers, a.redact = g, access.Transforms{Guard: g}, access.Readers{Guard: g}, access.Redactor{Guard: g}
	a.producers = &access.Producers{
		Guard: g, Propose: a.changes.Propose, TransactionalID: a.transactions.TransactionalID,
	}
	a.quotas = &access.Quotas{Image: meta.Image, Logger: a.logger}
	a.security = &Security{guard: g, quotas: a.quotas, accounts: &accounts.Service{Changes: a.changes}}
	a.security.logins = &authn.Authenticator{
		Image: meta.Image, Lease: a.fresh.Lease, Verifier: o.Verifier, Logger: a.logger, Enforces: o.Mode == AuthOn,
	}
}

// startSecurity starts the background work of authentication. A broker that is alone has its admin token on return.
func (a *assembly) startSecurity(ctx context.Context) {
	if a.guard.Off() {
		if len(a.meta.Image().Access().Seeds()) > 0 {
			a.logger.Warn("this cluster has used authentication, but this broker has it off and serves all data to anyone")
		}
		return
	}
	a.tasks.Go(func() { a.quotas.Run(a.ctx) })
	a.tasks.Go(func() { a.security.logins.FollowPasswords(a.ctx, a.meta.WaitVersion) })
	seeder := &accounts.Seeder{
		Changes: a.changes, Token: a.opts.Auth.AdminToken, FS: a.opts.FS, Logger: a.logger,
		File: path.Join(a.dir.Root(), "admin.token"),
	}
	if !a.fresh.IsCurrent() || seeder.Seed(ctx) != nil {
		a.tasks.Go(func() { seeder.Run(a.ctx) })
	}
}

func (a *assembly) composeState() {
	a.changelogs = derivestate.Changelogs{Topics: a.topics, Reader: a.reader, Logger: a.logger}
	a.state = &State{guard: a.guard, reader: &derivestate.Reader{
		Catalog: a.catalog, Leaders: a.leaders, Manager: a.manager, Fresh: a.fresh, Loader: a.loader,
	}}
}

func (a *assembly) composeCoordination() {
	a.internal = map[string]coordination.InternalTopic{}
	h := &coordination.Host{
		Meta: a.meta, Catalog: a.catalog, Leaders: a.leaders, Fresh: a.fresh, Changes: a.changes,
		IDs:    a.producers.Allocator(access.TransactionsOwner),
		Writer: a.writer, Reader: a.reader, Topics: a.topics, Internal: a.internal,
		Answers: a.opts.Admission.Answers, StateBudget: statebudget.New(a.opts.CoordinatorStateBytes),
		Logger: a.logger, Tasks: &a.tasks, Lifetime: a.ctx, EnforcesAccess: a.opts.Auth.Mode == AuthOn,
	}
	h.Positions = &position.Validator{Reader: a.reader, Image: a.meta.Image}
	a.consumers, a.queues = coordination.NewGroups(h), coordination.NewQueues(h)
	a.shares = sharegroups.New(a.consumers, a.queues)
	a.derivations.Flow, a.transforms.KafkaReader = a.flowWithQueues, a.consumers.KafkaReader
	a.transactions.Connect(h, a.consumers)
	a.schemas = coordination.NewSchemas(h, &a.opts.Admission.Schemas)
	a.schemaCache = &serde.Cache{Ask: a.schemas.Ask, Memory: &a.opts.Admission.Schemas}
	a.loader.UseSchemas(a.schemaCache)
	a.reader.Conditions = search.Compiler{Engine: a.engine, Schemas: a.schemaCache}
}

// fillers implements lookup.Fillers.
type fillers struct {
	*derive.Manager
	*links.Service
}

func (a *assembly) composeTables(shares *catalog.GuestShares) {
	positions := &position.Validator{Reader: a.reader, Image: a.meta.Image}
	a.lookups = lookup.NewManager(lookup.Options{
		Log: tables.Log{Positions: positions}, Image: a.meta.Image, Store: a.tableStore, Schemas: a.schemaCache,
		Fillers: fillers{a.manager, a.links}, Refresh: a.fresh.Refresh, Unpack: shares.Unpack, Logger: a.logger,
		Modules: a.files, SyncEveryRun: a.opts.ManualTime,
		MaxBytes: cmp.Or(a.opts.MaxTableBytes, defaultMaxTableBytes), CacheBytes: a.opts.TableCacheBytes,
	})
	a.loader.UseTables(a.lookups)
	a.derivations.SplitKeys = &admin.SplitKeys{Log: a.lookups.Log, Loader: a.loader, Unpack: shares.Unpack, Lifetime: a.ctx}
	a.compaction.Tombstones, a.maintenance.Deadlines.HidesRows = a.lookups.Tombstones, a.lookups.HidesRows
	a.stageTables = stageTables{guard: a.guard, loader: a.loader, builtins: builtins{a.guard, a.modules}}
	a.tables = &tables.Reporter{ID: a.id, Peers: a.member.Peers, Fresh: a.fresh, Copies: a.lookups}
	a.rows = &tables.Rows{Copies: a.lookups, Positions: positions, Describe: a.topics.Topic}
}

func (a *assembly) composeChecker(shares *catalog.GuestShares) {
	a.checker = &preflight.Checker{
		Modules: a.modules, Reader: a.reader, Image: a.meta.Image, Registry: a.schemas.Ask, Memory: shares.Part(),
		Caller: access.Visibility{Guard: a.guard}, Limits: preflight.DefaultLimits, Schemas: &a.opts.Admission.Schemas,
	}
}

func (a *assembly) composeCluster() {
	id, meta, brokers := a.id, a.meta, a.member.Directory
	mover := reassign.New(reassign.Options{
		Self: id, Led: a.succession.Led, Reachable: brokers.Available, Refresh: a.fresh.Refresh,
		InMaintenance: a.succession.InMaintenance, Propose: a.changes.Propose, Logger: a.logger,
	})
	a.opener.OnLeader = func(bool) { mover.Notify() }
	balancer := &reassign.Balancer{
		Leads: func() bool { return meta.Leader() == id }, Image: meta.Image, Unreachable: brokers.UnreachableNow,
		Refresh: a.fresh.Refresh, Propose: a.changes.Propose, Logger: a.logger,
	}
	a.cluster = &cluster.Service{
		ID: a.id, Version: a.opts.Version, Advertise: a.opts.Advertise, StartedAt: a.startedAt,
		Member: a.member, Peers: a.member.Peers, Directory: a.member.Directory, Meta: a.meta,
		Catalog: a.catalog, Fresh: a.fresh, Changes: a.changes, Modules: a.modules, Repairer: a.repairer,
		Succession: a.succession, Mover: mover, Elector: a.elector, Balancer: balancer, Logger: a.logger,
		Tasks: &a.tasks, Lifetime: a.ctx, Deadlines: a.maintenance.Deadlines, Topics: a.topics,
		CheckKeys: a.security.secrets.CheckKeys, Readers: a.maintenance.Readers,
	}
	balancer.Usage = a.cluster.Usage
	a.locator = &cluster.Locator{
		Cluster: a.cluster, Own: cluster.Endpoints{Kafka: a.opts.AdvertiseKafka, Named: a.opts.KafkaListeners},
	}
	a.topology = &cluster.Topology{Locator: a.locator, Meta: meta, Catalog: a.catalog, Fresh: a.fresh, Directory: brokers}
	a.assigner = &cluster.Assigner{ID: id, Meta: meta, Fresh: a.fresh, Changes: a.changes, Topics: a.topics, Logger: a.logger}
	a.topics.Replicas = a.locator.Replicas
	a.reader.Racks = &cluster.Racks{Locator: a.locator}
}

// answerPeers begins to answer the other brokers, if there can be any.
func (a *assembly) answerPeers() {
	peers := a.member.Peers
	if peers == nil {
		return
	}
	server := &peerserver.Server{
		Destinations: a.writer.Destinations, ID: a.id, Writer: a.writer.Uncounted(), Reader: a.reader, Fresh: a.fresh,
		Derivations: a.manager, Internal: a.internal, Logger: a.logger,
	}
	server.Listen(peers)
	peers.Handle(remote.ServicePipeline, a.transforms.AnswerPipeline)
	peers.Handle(remote.ServiceAccounts, a.transforms.Accounts.Answer)
	peers.Handle(remote.ServiceAcknowledge, a.transforms.Accounts.AnswerAcknowledge)
	peers.Handle(remote.ServiceDrain, a.deployments.Answer)
	peers.Handle(remote.ServiceDelays, a.intake.Answer)
	peers.Handle(remote.ServiceState, a.state.reader.Answer)
	peers.Handle(remote.ServiceTables, a.tables.Answer)
	peers.Handle(remote.ServiceConnectors, a.connectors.Answer)
	peers.Handle(remote.ServiceTakeOver, a.custody.Answer)
	peers.Handle(remote.ServiceLeaders, a.locator.Answer)
}
