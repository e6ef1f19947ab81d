package wire

import (
	"context"
	"sync/atomic"
	"time"
)

// lookEvery is how often the server looks whether the clients that wait for an answer are still there.
const lookEvery = time.Second

// client is the other end of a connection. Its requests' contexts end when it closes its side: nobody wants their answers.
type client struct {
	calls, polls context.Context // of the server, until the client leaves
	leave        func()
	waits        atomic.Bool // it has sent a request and has no answer yet
	cached       callerContexts
	session      session

	headerTimeout time.Duration
	used          atomic.Bool // it has sent a byte of a request
}

// connect is called before the first request.
func (c *client) connect(s *Server) {
	c.headerTimeout = s.opts.HeaderTimeout
	var endCalls, endPolls context.CancelFunc
	c.calls, endCalls = context.WithCancel(s.base)
	c.polls, endPolls = context.WithCancel(s.polls)
	c.leave = func() {
		endPolls()
		endCalls()
	}
}

// watchClients ends the contexts of clients that leave before they are answered. fasthttp does not notice: it reads a
// connection again when it has answered.
func (s *Server) watchClients() {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-s.base.Done():
			return
		}
		for _, c := range s.waiting() {
			if closedByPeer(c.Conn) {
				c.client.leave()
			}
		}
	}
}

// waiting are the connections whose clients wait for an answer.
func (s *Server) waiting() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []*conn
	for c := range s.conns {
		if c.client.waits.Load() {
			list = append(list, c)
		}
	}
	return list
}
