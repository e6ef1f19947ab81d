// Package records handles Kafka's produce, fetch and offset requests.
package records

import "github.com/wasmill/wasmill/core/kafkaapi/internal/wire"

// APIs returns the requests that this package handles.
func APIs(*wire.Env) []wire.API { return nil }
