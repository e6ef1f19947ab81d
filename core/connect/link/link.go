// Package link copies topics from a Kafka or Wasmill cluster at their offsets.
//
// Every broker copies the partitions that it leads (copier.go). The end of the local log is the only position: each
// append names the offset that it expects there, so a retry or a former leader cannot write a record twice. One broker
// also follows the source's topics, settings, groups and schemas (survey.go).
package link

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/registry"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// Local is this cluster, with the permissions of the link's creator. It is safe for concurrent use.
type Local interface {
	Image() *metadata.Image
	// Refresh waits until Image has every change that was acknowledged before the call.
	Refresh(ctx context.Context) error
	// Surveys reports whether this broker follows the source's topics and groups. Briefly, several may.
	Surveys() bool
	// UUID returns the id that a topic has in Kafka's protocol.
	UUID(metadata.TopicID) [16]byte
	// Led returns the link's partitions that this broker leads.
	Led() []Led
	// Partitions describes the partitions of a topic, as their leaders report them.
	Partitions(ctx context.Context, topic string) ([]api.PartitionState, error)
	// MayCopy returns why the link must not write to a topic now.
	MayCopy(ctx context.Context, topic string) error
	// Admit begins an append, which must end with done. The guard refuses it while a deployment holds the topic.
	Admit(topic string) (_ partition.Guard, done func(), _ error)

	CreateTopic(ctx context.Context, c metadata.CreateTopic) error
	AlterTopic(ctx context.Context, c metadata.AlterTopic) error
	StopTopic(ctx context.Context, id metadata.TopicID, reason string) error
	// CheckFailback returns why a local topic cannot follow its promoted copy. BeginFailback includes that check.
	CheckFailback(ctx context.Context, t *metadata.Topic, s *Successor) error
	BeginFailback(ctx context.Context, t *metadata.Topic, s *Successor) error
	CopyOffsets(ctx context.Context, group string, offsets []groupstate.Offset) (api.LinkedGroupState, error)
	AskRegistry(ctx context.Context, r *registry.Request) (*registry.Answer, error)
}

// Led is a linked partition under one leadership of this broker. It is comparable.
type Led struct {
	Partition
	Log partition.Copier
}

// Partition identifies a linked partition.
type Partition struct {
	TopicID metadata.TopicID `json:"topic_id"`
	Number  int32            `json:"number"`
}

// Options are what a Link needs.
type Options struct {
	ID      uint64
	Name    string
	Spec    api.LinkSpec // a result of Prepare
	Local   Local
	Dialer  *outbound.Dialer
	AWS     outbound.AWSIdentity
	Secrets outbound.Secrets
	Board   *Board
	// Fetches limits the memory of the large fetches with which links catch up.
	Fetches *admission.Budget
	Unpack  *record.Budget
	Logger  *slog.Logger
}

// Link is a connection to the source of one version of a link.
type Link struct {
	Options
	source  *source
	schemas *schemas
	// hasGrowth means that the source has shown that it reports the boundaries of added partitions.
	hasGrowth atomic.Bool
	// updating serializes the updates of topics by their partitions, most of which then have nothing left to do.
	updating sync.Mutex
	// wholeTopics has the ids of the topics for which omittedHistory will remain empty.
	wholeTopics sync.Map
}

// New does not connect yet. The caller must call Close.
func New(o Options) (*Link, error) {
	l := &Link{Options: o, schemas: &schemas{link: o.ID, ignore: o.Spec.IgnoreSchemas, needsRemote: o.Spec.Failback}}
	l.schemas.importer = importer{local: o.Local, imported: map[versionKey]int{}}
	if r := o.Spec.SchemaRegistry; r != nil {
		client, err := outbound.NewRegistry(o.Dialer, r, o.Secrets)
		if err != nil {
			return nil, err
		}
		l.schemas.remote = &remoteRegistry{client}
	}
	var err error
	l.source, err = newSource(o.Spec.From, o.Dialer, o.Secrets, o.AWS)
	return l, err
}

// Close closes the connections.
func (l *Link) Close() {
	l.source.client.Close()
	if l.schemas.remote != nil {
		l.schemas.remote.Close()
	}
}

// Run does this broker's share of the work until ctx ends. It reports errors on the board, and retries. It returns an
// error only if the source is another cluster than the one from which the topics were copied.
func (l *Link) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var copying sync.WaitGroup
	defer copying.Wait()
	defer cancel()
	copying.Go(func() { newCopier(l).run(ctx) })
	copying.Go(func() { l.serveLanes(ctx) })
	return l.keepSurveying(ctx)
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
