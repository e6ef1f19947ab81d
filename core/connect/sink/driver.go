package sink

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/schema/serde"
)

// probeTimeout bounds the check of a remote system during a put.
const probeTimeout = 10 * time.Second

// Driver is one kind of destination. It may also implement TableDriver or ClusterDriver.
type Driver interface {
	// Prepare checks the rules that span several settings, and fills in the defaults that depend on other settings. The
	// definition has passed settings.Fill and settings.Check.
	Prepare(spec *api.SinkSpec) error
	// Verify checks an authorized definition before it is stored. It changes nothing at the destination, and does not
	// connect for a paused sink. old is the stored definition, or nil.
	Verify(ctx context.Context, env Env, old *api.SinkSpec) error
	// Open makes no connection. o has no Destination.
	Open(env Env, o Options) (Delivery, error)
}

// TableDriver commits rows together with their positions. A sink cannot change to or from such a destination.
type TableDriver interface {
	// Describe adds the settings that the sink uses to its status, also those that follow from the topic.
	Describe(spec api.SinkSpec, topic TopicDefaults, status *api.SinkStatus)
	// CanSkip reports whether the driver obeys Options.Skips.
	CanSkip() bool
}

// TopicDefaults are the settings that the topic had when a sink with a TableDriver was created. Later ones change no table.
type TopicDefaults struct {
	Subject   string `json:"subject,omitempty"` // value.schema.subject
	Compacted bool   `json:"compacted,omitempty"`
}

// ClusterDriver writes records to a topic of a cluster, from which they may return. It calls Env.CheckCluster
// in Verify and before each write.
type ClusterDriver interface {
	RemoteTopic(spec api.SinkSpec) string
}

// Delivery is the work of one sink on this broker. It is safe for concurrent use.
type Delivery interface {
	// Run delivers until ctx ends. The error may be a *Halt.
	Run(ctx context.Context) error
	// Progress returns the unsaved progress in a partition, or false if the saved progress counts. failure is why the
	// partition is being retried.
	Progress(number int32) (_ api.SinkPartition, ok bool, failure error)
	// Flush saves the positions as soon as they have reached goal, which has an offset for each partition.
	Flush(goal []int64)
	// Buffered returns the bytes that undelivered records occupy.
	Buffered() int64
	Close()
}

// Env is what a driver knows of a sink and its cluster.
type Env struct {
	Spec    api.SinkSpec // with its defaults
	Paused  bool
	Secrets outbound.Secrets
	Dialer  *outbound.Dialer
	Schemas *serde.Cache
	// AWSIdentity returns the broker's own credentials, if the operator has granted them to this sink.
	AWSIdentity func() (awsauth.Provider, error)

	ClusterID      string
	Copy           uint64 // see metadata.Lineage.Copy
	Lineage        Lineage
	TopicID        uint64
	TopicCreatedAt time.Time
	TopicDefaults  TopicDefaults // only for a TableDriver
	// Generation is metadata.Topic.Generation of the current topic.
	Generation func(partition int32, offset int64) int32
	Upgraded   bool // metadata.Image.Upgraded
	// Partitions is the number of partitions that the topic had when the Env was created.
	Partitions int32
	// Subjects returns the current subjects of the topic.
	Subjects func() TopicSubjects
	// AllowSubject requires that the sink's creator may read a subject.
	AllowSubject func(ctx context.Context, subject string) error
	// ChecksSchemas is false for a sink from before format version 19, which may deliver local schema ids unchanged.
	ChecksSchemas bool
	// Start returns the offset at which a partition without a position begins. It must not be called in Verify.
	Start func(partition int32) int64

	// MaxReplyBytes returns the size limit of the reply topic.
	MaxReplyBytes func() int64
	// Compile compiles a condition in the language of the built-in filter. The caller closes it.
	Compile func(condition string) (Condition, error)
	// CheckCluster gets the id of the remote cluster of a ClusterDriver, and can refuse it.
	CheckCluster func(ctx context.Context, id string) error
	// ReadsLink reports whether a link is upstream of the sink. It must not be called in Verify.
	ReadsLink func() bool
}

// TopicSubjects names the topic that a sink or its view reads, and the subjects that the topic requires.
type TopicSubjects struct {
	Topic    string
	Required serde.Requirement
}

// Condition tests JSON values. It is safe for concurrent use.
type Condition interface {
	// Matches is false for a value on which the condition cannot be evaluated.
	Matches(ctx context.Context, value []byte) (bool, error)
	Close()
}

// Lineage identifies this cluster and those that it continues, as metadata.Lineage does.
type Lineage interface {
	Name() string
	Includes(name string) bool
}

// RequestDriver is a Driver that sends requests to a Destination through a Runner.
type RequestDriver struct {
	// Check implements Driver.Prepare.
	Check func(spec *api.SinkSpec) error
	// New checks the values of the secrets. It makes no connection.
	New func(env Env) (Destination, error)
}

// Prober is a Destination that can check the remote system without sending a record.
type Prober interface {
	Probe(ctx context.Context) error
}

// Prepare implements Driver.
func (d RequestDriver) Prepare(spec *api.SinkSpec) error { return d.Check(spec) }

// Verify implements Driver.
func (d RequestDriver) Verify(ctx context.Context, env Env, _ *api.SinkSpec) error {
	destination, err := d.New(env)
	if err != nil {
		return err
	}
	defer destination.Close()
	if remote, ok := destination.(Prober); ok && !env.Paused {
		return Probe(ctx, remote.Probe)
	}
	return nil
}

// Open implements Driver.
func (d RequestDriver) Open(env Env, o Options) (_ Delivery, err error) {
	if o.Destination, err = d.New(env); err != nil {
		return nil, err
	}
	return newRunner(o), nil
}

// Probe runs the check of a remote system for Driver.Verify. It reports a *Halt as an invalid request.
func Probe(ctx context.Context, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := check(ctx)
	if halt, ok := errors.AsType[*Halt](err); ok {
		return errcode.New(errcode.InvalidRequest, "%s", halt.Error())
	}
	return err
}
