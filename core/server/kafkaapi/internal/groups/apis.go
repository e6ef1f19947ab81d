// Package groups handles Kafka's consumer group requests, and the membership of share groups.
package groups

import (
	"errors"
	"net"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/consume/classicgroup"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

type handlers struct {
	broker   *broker.Broker
	groups   *broker.GroupService
	shares   *broker.ShareService
	topology *broker.Topology

	rebalanceDelay time.Duration
}

// APIs returns the requests that this package handles.
func APIs(env *wire.Env) []wire.API {
	groups := broker.NewGroupService(env.Broker)
	h := &handlers{env.Broker, groups, groups.Shares(), broker.NewTopology(env.Broker), env.RebalanceDelay}
	return []wire.API{
		wire.Handle(0, 6, h.findCoordinator),
		wire.Handle(2, 9, h.commitOffsets),
		wire.Handle(1, 9, h.fetchOffsets),
		wire.Handle(0, 0, h.deleteOffsets),
		wire.Handle(0, 9, h.join).Waiting(),
		wire.Handle(0, 5, h.sync).Waiting(),
		wire.Handle(0, 4, h.heartbeat),
		wire.Handle(0, 5, h.leave),
		wire.Handle(0, 5, h.list),
		wire.Handle(0, 6, h.describe),
		wire.Handle(0, 2, h.delete),
		wire.Handle(0, 1, h.consumerHeartbeat),
		wire.Handle(0, 1, h.consumerDescribe),
		wire.Handle(1, 1, h.shareHeartbeat),
		wire.Handle(1, 1, h.shareDescribe),
	}
}

// Code returns Kafka's code for an error of a broker.GroupService, or 0 for nil.
func Code(err error) int16 {
	if refusal, ok := errors.AsType[broker.GroupRefusal](err); ok {
		return int16(refusal)
	}
	return wire.CoordinatorCodes.Of(err)
}

func message(err error) *string {
	if refusal, ok := errors.AsType[broker.GroupRefusal](err); ok {
		return new(refusal.Error())
	}
	return wire.Message(err)
}

// text replaces invalid UTF-8, as Kafka does when it decodes a string. The coordinator stores JSON, which would replace
// it only on replay. The replacement is one byte, so the result still fits into a Kafka string.
func text(s string) string { return strings.ToValidUTF8(s, "?") }

// optional is text for a nullable string.
func optional(s *string) string {
	if s == nil {
		return ""
	}
	return text(*s)
}

func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// Member identifies the sender of a request.
func Member(id string, instance *string, generation int32) broker.GroupMember {
	return broker.GroupMember{Member: text(id), Instance: optional(instance), Generation: generation}
}

func clientOf(r *wire.Request, instance *string) classicgroup.Client {
	host, _, _ := net.SplitHostPort(r.Session.Remote.String()) // empty for an address without a port
	return classicgroup.Client{Instance: optional(instance), ClientID: text(r.ClientID), ClientHost: "/" + host}
}
