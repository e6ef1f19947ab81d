// Package groups handles Kafka's consumer group requests.
package groups

import "github.com/wasmill/wasmill/core/kafkaapi/internal/wire"

// APIs returns the requests that this package handles.
func APIs(*wire.Env) []wire.API { return nil }
