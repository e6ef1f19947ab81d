// Package sinks is the connector kind that delivers topics to other systems. It connects package sink to the broker.
package sinks

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/internal/schema/serde"
	"github.com/wasmill/wasmill/core/internal/sink"
	"github.com/wasmill/wasmill/core/internal/sink/httpsink"
	"github.com/wasmill/wasmill/core/internal/sink/kafkasink"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// Service implements connectors.Kind.
type Service struct {
	Reader     *fetch.Reader
	Writer     *produce.Writer
	Connectors *connectors.Service
	Image      func() *metadata.Image
	Schemas    *serde.Cache
	Changes    *reconcile.Proposer
	Guard      *access.Guard
	Memory     *sink.Pool

	locals connectors.States[local]
}

// local is the state of a sink on this broker.
type local struct {
	counters sink.Counters
	active   atomic.Pointer[active] // nil while it does not run
	cluster  atomic.Pointer[remoteCluster]
}

type active struct {
	// progress is sink.Runner.Progress. Unless it returns ok, the saved progress counts.
	progress func(number int32) (_ api.SinkPartition, ok bool, failure error)
	flush    func(goal []int64)
	buffered func() int64
	instance *connectors.Instance
}

func (s *Service) localOf(id uint64) *local { return s.locals.Get(s.Image, id) }

// Runs reports whether a sink may be delivering on this broker.
func (s *Service) Runs(id uint64) bool { return s.localOf(id).active.Load() != nil }

// Run implements connectors.Kind.
func (s *Service) Run(ctx context.Context, in *connectors.Instance, spec api.SinkSpec) error {
	err := s.run(ctx, in, spec)
	if halt, ok := errors.AsType[*sink.Halt](err); ok {
		return connectors.Halt(halt)
	}
	return err
}

func (s *Service) run(ctx context.Context, in *connectors.Instance, spec api.SinkSpec) error {
	start, err := setupOf(in.Connector)
	if err != nil {
		return err
	}
	from := &source{reader: s.Reader, image: s.Image, instance: in, name: spec.Topic, setup: start}
	topic, err := from.topicIn(s.Image())
	if err != nil {
		return err
	}
	state := s.localOf(in.Connector.ID)
	o := sink.Options{
		Name: in.Connector.Name, Spec: spec, Source: from, Outputs: outputs{s.Writer, in, spec},
		Memory:   s.Memory.Open(destinationOf(in.Connector.Name, spec)),
		SetError: func(err error) { in.SetError("delivery", err) },
		Counters: &state.counters, Logger: in.Logger,
	}
	defer o.Memory.Close()
	defer state.active.Store(nil)
	if spec.Iceberg != nil {
		return s.runIceberg(ctx, in, o, start, topic)
	}
	if o.Destination, err = s.newDestination(in, spec, topic); err != nil {
		return err
	}
	defer o.Destination.Close()
	runner := sink.NewRunner(o)
	state.active.Store(&active{runner.Progress, runner.Flush, runner.Buffered, in})
	return runner.Run(ctx)
}

// destinationOf names the server of a sink. An Iceberg sink counts alone, because it keeps its files while it is healthy.
func destinationOf(name string, spec api.SinkSpec) string {
	switch {
	case spec.Kafka != nil:
		return fmt.Sprint("kafka ", slices.Sorted(slices.Values(spec.Kafka.Connection.Brokers)))
	case spec.HTTP != nil:
		if u, err := url.Parse(spec.HTTP.URL); err == nil {
			return "http " + u.Host
		}
	}
	return "sink " + name
}

var errNoClusterID = errcode.New(errcode.NotLeaderOrFollower, "the cluster has no id yet; retry")

func (s *Service) newDestination(in *connectors.Instance, spec api.SinkSpec, topic *metadata.Topic) (sink.Destination, error) {
	cluster := s.Image().ClusterID()
	if cluster == "" {
		return nil, errNoClusterID
	}
	if spec.Kafka != nil {
		return kafkasink.New(kafkasink.Options{
			Spec: spec, Secrets: in.Secrets, Dialer: in.Outbound, CheckCluster: Cycles{s}.guard(in, spec), ReadsLink: Cycles{s}.readsLink(in.Connector.Name),
		})
	}
	// A restored or recovered cluster may give an offset to another record, and has another id.
	stream := sha256.Sum256(fmt.Appendf(nil, "%s\n%d\n%s", cluster, topic.ID, spec.Topic))
	o := httpsink.Options{Spec: spec, Secrets: in.Secrets, Dialer: in.Outbound, Stream: fmt.Sprintf("%x", stream[:12])}
	o.MaxReplyBytes = func() int64 {
		if replies, _, err := s.Reader.Source(spec.HTTP.ReplyTopic); err == nil {
			return int64(replies.Config.MaxMessageBytes)
		}
		return 1 << 20
	}
	return httpsink.New(o)
}

// outputs implements sink.Outputs.
type outputs struct {
	writer   *produce.Writer
	instance *connectors.Instance
	spec     api.SinkSpec
}

func (o outputs) WriteDeadLetter(ctx context.Context, r record.Record) error {
	return asRefusal(o.writer.WriteDeadLetter(o.instance.AsCreator(ctx), o.spec.DeadLetterTopic, 0, r))
}

func (o outputs) WriteReply(ctx context.Context, r record.Record) error {
	return asRefusal(o.writer.WriteReply(o.instance.AsCreator(ctx), o.spec.HTTP.ReplyTopic, r))
}

// asRefusal marks the errors that blame the record.
func asRefusal(err error) error {
	if !errcode.Is(err, errcode.InvalidRecord) && !errcode.Is(err, errcode.MessageTooLarge) {
		return err
	}
	refusal := &sink.Refusal{Reason: errcode.From(err).Detail}
	if errors.Is(err, produce.ErrPipelineRefusal) {
		refusal.Summary = produce.ErrPipelineRefusal.Error()
	}
	return refusal
}
