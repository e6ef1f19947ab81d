// Package sinks is the connector kind that delivers topics to other systems. It connects package sink to the broker.
package sinks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/access"
	"github.com/wasmill/wasmill/core/broker/internal/connectors"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/reconcile"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/awsauth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/schema/serde"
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
	AWS        *awsauth.Grant

	locals connectors.States[local]
}

// local is the state of a sink on this broker.
type local struct {
	counters sink.Counters
	history  sink.History
	active   atomic.Pointer[active] // nil while it does not run
	cluster  atomic.Pointer[remoteCluster]
}

type active struct {
	sink.Delivery
	instance *connectors.Instance
}

func (s *Service) localOf(id uint64) *local { return s.locals.Get(s.Image, id) }

// Runs reports whether a sink may be delivering on this broker.
func (s *Service) Runs(id uint64) bool { return s.localOf(id).active.Load() != nil }

// Run implements connectors.Kind.
func (s *Service) Run(ctx context.Context, in *connectors.Instance, spec api.SinkSpec) error {
	state := s.localOf(in.Connector.ID)
	defer state.active.Store(nil)
	return s.withDelivery(ctx, in, spec, func(delivery sink.Delivery) error {
		state.active.Store(&active{delivery, in})
		return delivery.Run(ctx)
	})
}

// withDelivery opens a delivery for the duration of use.
func (s *Service) withDelivery(ctx context.Context, in *connectors.Instance, spec api.SinkSpec, use func(sink.Delivery) error) error {
	start, err := setupOf(in.Connector)
	if err != nil {
		return err
	}
	from := &source{reader: s.Reader, image: s.Image, instance: in, name: spec.Topic, setup: start}
	topic, err := from.topicIn(s.Image())
	if err != nil {
		return err
	}
	d, driverErr := driverOf(spec)
	env, envErr := s.envOf(ctx, in, spec, topic, start)
	if err := cmp.Or(driverErr, envErr); err != nil {
		return err
	}
	state, replies := s.localOf(in.Connector.ID), replyTopicOf(spec)
	o := sink.Options{
		Name: in.Connector.Name, Spec: spec, Source: from,
		Outputs: outputs{s.Writer, in, spec.DeadLetterTopic, replies}, StoresReplies: replies != "",
		Memory:   s.Memory.Open(serverOf(in.Connector.Name, spec, d)),
		Upgraded: func() bool { return s.Image().Upgraded() },
		SetError: func(err error) { in.SetError("delivery", err) },
		Counters: &state.counters, History: &state.history, Skips: skipsOf(in.Connector), Logger: in.Logger,
	}
	defer o.Memory.Close()
	delivery, err := d.Open(env, o)
	if err != nil {
		return err
	}
	defer delivery.Close()
	return use(delivery)
}

// serverOf names the server of a sink. A sink that writes a table counts alone, because it keeps its files while it is
// healthy.
func serverOf(name string, spec api.SinkSpec, d driver) string {
	refs, err := connectors.ReferencesOf(spec)
	if err != nil || d.writesTable() {
		return "sink " + name
	}
	return fmt.Sprint(d.variant.Key, slices.Sorted(slices.Values(refs.Addresses)))
}

// outputs implements sink.Outputs.
type outputs struct {
	writer                      *produce.Writer
	instance                    *connectors.Instance
	deadLetterTopic, replyTopic string
}

func (o outputs) WriteDeadLetter(ctx context.Context, r record.Record) error {
	return asRefusal(o.writer.WriteDeadLetter(o.instance.AsCreator(ctx), o.deadLetterTopic, 0, r))
}

func (o outputs) WriteReply(ctx context.Context, r record.Record) error {
	return asRefusal(o.writer.WriteReply(o.instance.AsCreator(ctx), o.replyTopic, r))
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
