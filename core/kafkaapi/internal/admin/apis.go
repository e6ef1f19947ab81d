// Package admin handles Kafka's metadata and administration requests.
package admin

import "github.com/wasmill/wasmill/core/kafkaapi/internal/wire"

// APIs returns the requests that this package handles.
func APIs(*wire.Env) []wire.API { return nil }
