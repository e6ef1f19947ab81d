// Package wire serves connections of the Kafka protocol: framing, dispatch, ordering, throttling and error codes.
package wire

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/guard/admission"
)

// Env is what handlers work with.
type Env struct {
	Broker     *broker.Broker
	Logger     *slog.Logger
	Admission  *admission.Controller
	AutoCreate bool // Metadata may create missing topics
	LeaderOnly bool // Fetch sends no consumer to a follower

	MaxFetchBytes     int           // of a fetch response, unless its first batch is larger
	DefaultPartitions int32         // of a topic that is created without a count
	RebalanceDelay    time.Duration // of the first rebalance of a classic group

	FollowerReaders *atomic.Int64 // connections whose last fetch was served by a follower
}

// API is one kind of request. A connection runs its requests one at a time, in order, except those made by Pipeline.
type API struct {
	Key      kmsg.Key
	Min, Max int16
	// Work selects the quotas that delay the request.
	Work broker.Work
	// Waits makes the handler's context end when the client disconnects or the server begins to shut down.
	Waits bool
	// Features returns finalized features for ApiVersions. It may be nil.
	Features func() []Feature
	// Advertised returns the highest version that the cluster can serve now. Nil means Max; below Min hides the API.
	Advertised func() int16

	pipelined bool
	begin     func(*Request, kmsg.Request) Finish
	layouts   []func() *layout // by version
}

func (a *API) serves(version int16) bool { return version >= a.Min && version <= a.Max }

// Feature is a finalized feature, such as transaction.version. Levels 0 to Level are advertised as supported.
type Feature struct {
	Name  string
	Level int16
}

// Finish computes a response, whose version the connection sets. A nil response sends nothing. An error closes the
// connection, after the response if there is one.
type Finish func(context.Context) (kmsg.Response, error)

// Handle makes the API of the request type Q. The handler may block. Its results are those of Finish. The request's
// byte slices are valid until the response is written; its strings stay valid.
func Handle[Q kmsg.Request](
	minVersion, maxVersion int16, handler func(context.Context, *Request, Q) (kmsg.Response, error),
) API {
	a := Pipeline(minVersion, maxVersion, func(r *Request, q Q) Finish {
		return func(ctx context.Context) (kmsg.Response, error) { return handler(ctx, r, q) }
	})
	a.pipelined = false
	return a
}

// Pipeline makes an API whose consecutive requests overlap. begin is called in arrival order and must not block.
// Its result is called exactly once, concurrently with those of other requests. Responses are sent in order.
func Pipeline[Q kmsg.Request](minVersion, maxVersion int16, begin func(*Request, Q) Finish) API {
	var zero Q
	return API{
		Key: kmsg.Key(zero.Key()), Min: minVersion, Max: maxVersion, pipelined: true,
		begin: func(r *Request, q kmsg.Request) Finish { return begin(r, q.(Q)) },
	}
}

// Waiting returns the API with Waits set.
func (a API) Waiting() API {
	a.Waits = true
	return a
}

// Gate decides whether a connection may send a request. It is called before the body is read and may set the session's
// identity. An error closes the connection. It can overlap the handlers of pipelined requests.
type Gate func(ctx context.Context, s *Session, key kmsg.Key) error

// Request is the header of a request and its connection.
type Request struct {
	// Abandonable, which a handler sets before its Finish runs, ends the context of a slow request whose client has disconnected.
	// The attempts that clients have given up would otherwise delay their retries until those time out too.
	Abandonable bool

	Session  *Session
	Version  int16
	ClientID string

	correlation int32
	size        int // of the frame
	began       time.Time
	throttled   time.Duration
	memory      frameMemory
	releases    []func()
}

func (r *Request) release() {
	r.memory.release()
	for _, release := range r.releases {
		release()
	}
}

// Defer runs release after the response is written or abandoned.
func (r *Request) Defer(release func()) { r.releases = append(r.releases, release) }
