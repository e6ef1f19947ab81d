package peer

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// bulkPatience is how much more patient the lanes for large messages are: a ping waits there behind what is sent.
	bulkPatience = 10
	maxPatience  = 10 * time.Second
	// idlePatience is when a connection that another broker has dialed is given up. The other one pings more often.
	idlePatience = 2 * bulkPatience * maxPatience / beats
	// acceptPause is how long the node waits after it could not accept a connection, for want of files for example.
	acceptPause = 50 * time.Millisecond
)

// patience is how long nothing may come over a connection of this node.
func (n *Node) patience(l Lane) time.Duration {
	if l == Control {
		return n.options.Patience
	}
	return bulkPatience * n.options.Patience
}

// dial makes a connection to another broker, and ends its handshake.
func (n *Node) dial(ctx context.Context, to raft.ServerID, l Lane) (*Conn, error) {
	if l != Requests && n.options.BeforeRaft != nil {
		if err := n.options.BeforeRaft(ctx, to); err != nil {
			return nil, err
		}
	}
	address, err := n.options.Address(to)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.options.Patience)
	defer cancel()
	conn, err := n.open(ctx, address)
	if err != nil {
		return nil, err
	}
	both := n.namesFor(to)
	own := hello{version: version, verdict: byte(l), cluster: n.options.Cluster(), from: both.from, to: both.to}
	if err := n.introduce(ctx, conn, own); err != nil {
		conn.Close()
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	c := newConn(to, conn)
	c.names = both
	c.pulse = startPulse(n.patience(l), c.ping, func() { c.close(errSilent) })
	return c, nil
}

// introduce says who this node is and returns why the other end refuses it.
func (n *Node) introduce(ctx context.Context, conn net.Conn, own hello) error {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	b, err := own.encode()
	if err != nil {
		return err
	}
	if _, err = conn.Write(b); err == nil {
		var answer hello
		if answer, err = readHello(conn); err == nil {
			return refusal(own, answer)
		}
	}
	if ctx.Err() != nil {
		return fmt.Errorf("no response to the handshake: %w", context.Cause(ctx))
	}
	return err
}

// accept serves what others dial, until the node is closed.
func (n *Node) accept() {
	for {
		conn, err := n.options.Listener.Accept()
		if n.ctx.Err() != nil {
			if err == nil {
				conn.Close()
			}
			return
		}
		if err != nil {
			n.logger.Warn("cannot accept a connection from another broker", "error", err)
			select {
			case <-time.After(acceptPause):
			case <-n.ctx.Done():
			}
			continue
		}
		n.running.Go(func() { n.serve(conn) })
	}
}

// serve ends the handshake of who has dialed, and serves its calls.
func (n *Node) serve(socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(n.ctx, func() { socket.Close() })()
	var h hello
	conn, err := socket, socket.SetDeadline(time.Now().Add(maxPatience))
	if err == nil {
		conn, err = n.secure(socket)
	}
	if err == nil {
		h, err = n.receive(conn)
	}
	if err != nil {
		n.logger.Debug("connection refused", "remote", socket.RemoteAddr(), "error", err)
		return
	}
	h, generation := n.unqualify(h)
	s := newServed(n, h.from, conn)
	s.generation = generation
	s.pulse = startPulse(idlePatience, nil, s.close)
	err = s.run()
	n.logger.Debug("connection ended", "broker", h.from, "remote", conn.RemoteAddr(), "error", err)
}

// receive reads who has dialed, answers, and removes the deadline of the handshake.
func (n *Node) receive(conn net.Conn) (hello, error) {
	h, err := readHello(conn)
	if err != nil {
		return hello{}, err
	}
	cluster := n.options.Cluster()
	plain, _ := n.unqualify(h)
	verdict := judge(cluster, n.options.ID, plain)
	b, err := hello{version: version, verdict: verdict, cluster: cluster, from: n.options.ID, to: h.from}.encode()
	if err != nil {
		return hello{}, err
	}
	if _, err := conn.Write(b); err != nil {
		return hello{}, err
	}
	if verdict != welcome {
		return hello{}, errRefused(verdict, h)
	}
	return h, conn.SetDeadline(time.Time{})
}
