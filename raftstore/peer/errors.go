package peer

import "errors"

// What a call can fail of, besides the errors of handlers, which arrive as *errcode.Error.
var (
	// ErrUnreachable means that the other broker has not carried out the call, and will not: another one may be asked.
	ErrUnreachable = errors.New("the broker cannot be reached")
	// ErrUncertain means that the other broker has got the call, or may have, and that its answer was lost.
	ErrUncertain = errors.New("the broker may have carried out the call")
)

// Why a connection is refused. They come with ErrUnreachable.
var (
	// ErrVersion means that the two brokers have no version of the protocol in common.
	ErrVersion = errors.New("the broker uses a different peer protocol version")
	// ErrOtherCluster means that the broker at this address belongs to another cluster.
	ErrOtherCluster = errors.New("the broker is not in this cluster")
	// ErrOtherBroker means that the address is that of another broker.
	ErrOtherBroker = errors.New("another broker has this address")
	// ErrSameID means that the broker at the address has the id of the one that calls.
	ErrSameID = errors.New("the two brokers have the same id")
	// ErrNoPeer means that there is no broker at the address, but something else.
	ErrNoPeer = errors.New("the address is not a broker's peer port")
)

var (
	errClosed  = errors.New("the node is closed")
	errSilent  = errors.New("the broker stopped responding")
	errRemoved = errors.New("the broker is no longer a peer")
)
