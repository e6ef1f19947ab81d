package broker

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/admin"
	"github.com/wasmill/wasmill/core/broker/internal/backup"
	"github.com/wasmill/wasmill/core/broker/internal/cluster"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/coordination"
	"github.com/wasmill/wasmill/core/broker/internal/custody"
	"github.com/wasmill/wasmill/core/broker/internal/deploy"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/intake"
	"github.com/wasmill/wasmill/core/broker/internal/links"
	"github.com/wasmill/wasmill/core/broker/internal/preflight"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/sharegroups"
	"github.com/wasmill/wasmill/core/broker/internal/sinks"
	"github.com/wasmill/wasmill/core/broker/internal/sources"
	"github.com/wasmill/wasmill/core/broker/internal/tables"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema/serde"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/core/storage/tier"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/wasm/engine"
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

	// AdvertiseKafka is the HOST:PORT under which clients reach the default Kafka listener; "" if there is none.
	AdvertiseKafka string
	// KafkaListeners has the HOST:PORT of each further Kafka listener by its name.
	KafkaListeners map[string]string

	Auth AuthOptions
	// SecretKeys encrypt secrets in the metadata; nil for none.
	SecretKeys *SecretKeys
	// ModuleKeys are the keys of which one must have signed each uploaded module. Without any, no signature is needed.
	ModuleKeys []ed25519.PublicKey
	// AllowAWSIdentity lists the sinks and links that may use the AWS credentials of this process, as KIND:NAME or KIND:PREFIX*.
	AllowAWSIdentity []string
	// AllowOutbound lists what links and sinks may connect to: host names, *.DOMAIN, IP addresses and CIDR ranges, each
	// with an optional :PORT. Without any, they connect to nothing.
	AllowOutbound []string
	// Outbound replaces AllowOutbound if it is not nil.
	Outbound *OutboundSettings
	Tier     TierOptions

	// CoordinatorStateBytes limits the memory for the state of consumer groups, transactions and queues; 0 for 128 MiB.
	CoordinatorStateBytes int64
	// MaxStateBytes bounds the state of one derivation in one source partition; 0 for 4 GiB.
	MaxStateBytes int64
	// ManualTime is for the temporary broker of a test: only records and State.AdvanceTime advance stream time,
	// and no stage reads a table that lags.
	ManualTime bool
	// StateMemoryBytes is the memory for the state of all derivations; 0 for 256 MiB.
	StateMemoryBytes int64
	// MaxTableBytes bounds the keys and values of one lookup table; 0 for 4 GiB.
	MaxTableBytes int64
	// TableCacheBytes is the memory, outside Go's heap, for the rows of all lookup tables. Below 32 MiB there is no cache.
	TableCacheBytes int64

	Admission    *admission.Controller // memory of requests; nil: one of the default size
	RecycleBytes int64                 // dropped segment files kept for reuse; 0 for 256 MiB, -1 for none
	MoveRate     int64                 // bytes a second that new replicas get from this broker; 0 for no limit

	// JournalBytes is the size of the file in which partitions share their syncs; 0 for none.
	JournalBytes int64
	// ScrubInterval is how often each local replica is verified in the background; 0 for never.
	ScrubInterval time.Duration
	// ScrubRate is the bytes per second that this verification reads; 0 for no limit.
	ScrubRate int64

	// HoldFormatVersion keeps the format version from rising above this one until Operations.Finalize; 0 for no hold.
	HoldFormatVersion int
	// ReplaceAfter is how long a broker must be down before its replicas are re-created elsewhere; 0 for never.
	ReplaceAfter time.Duration
	// MinReplication is the lowest replication factor that a topic may be given; 0 for any.
	MinReplication int16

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
	o.Auth.Mode = cmp.Or(o.Auth.Mode, AuthOff)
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
// It is a facade: each method authorizes the caller, charges its quota and delegates to a service.
// No service holds the Broker, so only client requests pass through
// its methods. Queues, group fetches, derivations and requests of other brokers use the services directly.
type Broker struct {
	figures
	services

	parts *assembly // only for Close
}

// services is all that the facade can reach. The assembly creates it.
type services struct {
	id     raft.ServerID
	logger *slog.Logger

	custody *custody.Service

	// The rules.
	guard       *access.Guard
	rules       access.Transforms
	readers     access.Readers
	redact      access.Redactor
	producers   *access.Producers
	quotas      *access.Quotas
	security    *Security
	state       *State
	stageTables stageTables

	// The services.
	writer       *produce.Writer
	delays       *intake.Delays
	reader       *fetch.Reader
	topics       *admin.Topics
	modules      *admin.Modules
	transforms   *admin.Transforms
	derivations  *admin.Derivations
	tables       *tables.Reporter
	rows         *tables.Rows
	connectors   *connectors.Service
	sinks        *sinks.Service
	sourceCounts *sources.Counts
	links        *links.Service
	deployments  *deploy.Service
	checker      *preflight.Checker
	consumers    *coordination.Groups
	queues       *coordination.Queues
	shares       *sharegroups.Service
	transactions *coordination.Transactions
	schemas      *coordination.Schemas
	cluster      *cluster.Service
	locator      *cluster.Locator
	topology     *cluster.Topology
	assigner     *cluster.Assigner
	member       *cluster.Membership
	backups      *backup.Service
	tier         *tier.Store

	// The parts that the services share with the facade.
	dir         *datadir.Dir
	engine      *engine.Engine
	meta        *controller.Controller
	ids         *controller.ProducerIDs
	schemaCache *serde.Cache
}

// ErrUnreachable means that a member of a cluster cannot listen for the others.
var ErrUnreachable = errors.New("the other brokers of the cluster cannot reach this broker")

// Open opens the data directory, making it when missing, starts every local partition and returns
// when those serve that can. A second broker on the same directory is refused.
func Open(ctx context.Context, o Options) (*Broker, error) {
	o = o.withDefaults()
	if !slices.Contains([]AuthMode{AuthOff, AuthLog, AuthOn}, o.Auth.Mode) {
		return nil, fmt.Errorf("open broker: auth mode is %q; use off, log or on", o.Auth.Mode)
	}
	a := newAssembly(o)
	if err := a.open(ctx); err != nil {
		return nil, errors.Join(err, a.close(ctx))
	}
	a.start(ctx)
	return &Broker{figures: figures{&a.services}, services: a.services, parts: a}, nil
}

// InterruptModules ends the calls of modules under way, and those to come, unless they are short: for a shutdown that has
// waited. Their requests get SHUTTING_DOWN.
func (b *Broker) InterruptModules() { b.engine.Interrupt() }

// Close stops background work, closes the partitions after answering what they took, and releases
// the data directory. Every step is tried; the errors are joined. Idempotent.
func (b *Broker) Close(ctx context.Context) error { return b.parts.close(ctx) }
