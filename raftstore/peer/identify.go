package peer

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/hashicorp/raft"
)

// ErrNoResponse means that an address accepts connections and does not complete the handshake, as a frozen broker does.
var ErrNoResponse = errors.New("no response to the handshake")

// Identify returns who listens at an address; the cluster is "" for a broker that talks to nobody. It names no cluster
// itself, so the other end refuses the connection and nothing else is exchanged.
func (n *Node) Identify(ctx context.Context, address string) (cluster string, id raft.ServerID, err error) {
	ctx, cancel := context.WithTimeout(ctx, n.options.Patience)
	defer cancel()
	connected, probe := false, &Node{options: n.options}
	probe.options.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := n.options.Dial(ctx, network, address)
		connected = err == nil
		return conn, err
	}
	answer, err := probe.greet(ctx, address)
	if err != nil && connected && ctx.Err() != nil {
		err = fmt.Errorf("%s: %w", address, ErrNoResponse)
	}
	return answer.cluster, answer.from, err
}

func (n *Node) greet(ctx context.Context, address string) (hello, error) {
	conn, err := n.open(ctx, address)
	if err != nil {
		return hello{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	b, err := hello{version: version, verdict: byte(Requests), from: n.options.ID}.encode()
	if err == nil {
		_, err = conn.Write(b)
	}
	if err != nil {
		return hello{}, err
	}
	return readHello(conn)
}
