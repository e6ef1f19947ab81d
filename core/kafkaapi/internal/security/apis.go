// Package security authenticates Kafka connections and handles ACL requests.
package security

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/kafkaapi/internal/wire"
)

// APIs returns the requests that this package handles.
func APIs(*wire.Env) []wire.API { return nil }

// Gate refuses requests before authentication.
func Gate(env *wire.Env) wire.Gate {
	return func(_ context.Context, s *wire.Session, key kmsg.Key) error {
		if env.Broker.Security().Mode() == broker.AuthOn && s.Identity() == nil && key != kmsg.ApiVersions {
			return errors.New("the client has not authenticated; configure SASL or a client certificate")
		}
		return nil
	}
}
