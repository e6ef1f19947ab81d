package httpapi

import "github.com/wasmill/wasmill/core/server/httpapi/internal/wire"

// Observer is called for every request that has a route. Its methods are called from many goroutines.
// If it also has a method ConnectionRefused(), that is called for each connection beyond Options.MaxConnections.
type Observer = wire.Observer

// Request describes a request to an Observer. It is valid only until the method that got it returns.
type Request = wire.Request

// Headers reads a request's headers. It has the methods of OpenTelemetry's text map carrier.
type Headers = wire.Headers
