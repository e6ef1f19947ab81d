// Package admin handles Kafka's metadata and administration requests.
package admin

import (
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/kafkaapi/internal/wire"
)

// APIs returns the requests that this package handles.
func APIs(env *wire.Env) []wire.API {
	topology := broker.NewTopology(env.Broker)
	d := describer{env, topology}
	return []wire.API{
		wire.Handle(0, 13, d.metadata),
	}
}
