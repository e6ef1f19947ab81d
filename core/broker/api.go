package broker

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/request"
)

// Caller is who asks for a change, for the log.
type Caller = request.Caller

// CalledBy says in a context who calls.
func CalledBy(ctx context.Context, c Caller) context.Context {
	return request.CalledBy(ctx, c)
}

// AnyPartition leaves the choice of the partition to the broker.
const AnyPartition = request.AnyPartition

// Peers carries calls to the other brokers and their calls to this one. *peer.Node implements it.
type Peers = remote.Peers
