// Package txns handles Kafka's producer id and transaction requests.
package txns

import "github.com/wasmill/wasmill/core/kafkaapi/internal/wire"

// APIs returns the requests that this package handles.
func APIs(*wire.Env) []wire.API { return nil }
