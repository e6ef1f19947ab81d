// Package security authenticates Kafka connections and handles the requests about ACLs, users and quotas.
package security

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// codes make clients retry a change of the metadata.
var codes = wire.Codes{
	errcode.NotLeaderOrFollower: kerr.NotController,
	errcode.ShuttingDown:        kerr.NotController,
	errcode.NotFound:            kerr.ResourceNotFound,
}

func invalid(format string, args ...any) error {
	return errcode.New(errcode.InvalidRequest, format, args...)
}

// APIs returns the requests that this package handles.
func APIs(env *wire.Env) []wire.API {
	security := env.Broker.Security()
	l, a, u, q := newLogins(env), acls{security}, users{broker.NewSCRAM(env.Broker)}, quotas{security}
	return []wire.API{
		wire.Handle(0, 1, l.handshake),
		wire.Handle(0, 2, l.authenticate),
		wire.Handle(0, 3, a.describe),
		wire.Handle(0, 3, a.create),
		wire.Handle(0, 3, a.delete),
		wire.Handle(0, 0, u.describe),
		wire.Handle(0, 0, u.alter),
		wire.Handle(0, 1, q.describe),
		wire.Handle(0, 1, q.alter),
	}
}

// Gate refuses requests before authentication, and after the credentials have expired or were revoked.
func Gate(env *wire.Env) wire.Gate { return newLogins(env).gate }
