// Package txns handles Kafka's producer id and transaction requests.
package txns

import (
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// kip890Version is the first version of EndTxn and TxnOffsetCommit whose sender gets a new epoch for each transaction.
const kip890Version = 5

type handlers struct {
	broker  *broker.Broker
	service *broker.TransactionService
}

// APIs returns the requests that this package handles.
func APIs(env *wire.Env) []wire.API {
	h := &handlers{broker: env.Broker, service: broker.NewTransactionService(env.Broker)}
	end := wire.Handle(0, kip890Version, h.end)
	end.Features = func() []wire.Feature { return []wire.Feature{{Name: "transaction.version", Level: 2}} }
	return []wire.API{
		wire.Handle(0, 5, h.initProducerID),
		wire.Handle(0, 3, h.addPartitions), // later versions are for brokers only
		wire.Handle(0, 4, h.addOffsets),
		wire.Handle(0, kip890Version, h.commitOffsets).Waiting(), // an abandoned request could join the next transaction
		end,
		wire.Handle(0, 0, h.describe),
		wire.Handle(0, 1, h.list),
	}
}
