// Package wire serves HTTP connections and holds the state of each request. It finds a request's route, authenticates
// the caller, reads the body within the memory budget, and sends the response or the problem details.
//
// A handler gets a Call. Its Body owns the upload and the memory derived from it, and its Response owns the buffers
// that are sent. Both are released when the response has been written or the connection is lost.
package wire

import (
	"context"
	"log/slog"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
)

// Options configure a Server. The caller fills in the defaults and validates them; see httpapi.Options.
type Options struct {
	Limits
	Logger       *slog.Logger
	Admission    *admission.Controller
	Observer     Observer                                                   // may be nil
	TraceContext func(ctx context.Context, headers Headers) context.Context // may be nil
	Origins      []string
	Hosts        []string

	Router *Router
	// Fallback returns the route of a request that Router does not find, or nil. It may be nil.
	Fallback func(*fasthttp.RequestCtx) *Route
	// Classify converts the error of a handler for the response, metrics and logs.
	Classify func(error) *errcode.Error

	Security     *broker.Security // nil without authentication
	Transactions *broker.Broker   // aborts the transactions of refused requests; may be nil
}

// Limits bound the size and the duration of requests. httpapi.Options documents each field.
type Limits struct {
	MaxBodyBytes   int
	MaxModuleBytes int
	MaxHeaderBytes int
	MaxRecords     int
	MaxFetchBytes  int
	MaxJSONBytes   int
	MaxConnections int
	MaxFetchParts  int

	HeaderTimeout time.Duration
	IdleTimeout   time.Duration
	BodyGrace     time.Duration
	MinBodyRate   int // bytes per second
	WriteTimeout  time.Duration
	MaxWait       time.Duration
	KeepAlive     time.Duration
}
