// Package admin handles Kafka's metadata and administration requests.
package admin

import (
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// APIs returns the requests that this package handles.
func APIs(env *wire.Env) []wire.API {
	topology, changes := broker.NewTopology(env.Broker), broker.NewTopicAdmin(env.Broker)
	d, t := describer{env, topology}, topics{env, topology, changes}
	c := configs{env, topology, changes, broker.NewGroupService(env.Broker).Shares()}
	return []wire.API{
		wire.Handle(0, 13, d.metadata),
		wire.Handle(0, 2, d.cluster),
		wire.Handle(0, 0, d.topicPartitions),
		wire.Handle(0, 0, d.reassignments),
		wire.Handle(0, 2, d.electLeaders).Waiting(),
		wire.Handle(0, 1, t.reassign),
		wire.Handle(0, 7, t.create),
		wire.Handle(0, 6, t.delete),
		wire.Handle(0, 3, t.createPartitions),
		wire.Handle(0, 2, t.deleteRecords),
		wire.Handle(0, 4, t.logDirs),
		wire.Handle(0, 4, c.describe),
		wire.Handle(0, 2, c.alter),
		wire.Handle(0, 1, c.alterIncrementally),
	}
}
