package peer

import (
	"errors"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
)

// Fence tells a broker from the one that had its id before it. Once a broker has been replaced, a hello names it as
// ID/GENERATION when it dials, and as ID/DIRECTORY when it is dialed. Ids contain no slash.
type Fence struct {
	// Directory identifies this broker's data directory.
	Directory string
	// Current returns how often a broker, which may be this one, has been replaced, and its data directory.
	Current func(raft.ServerID) (generation int, directory string)
	// Exempt is the only service that a replaced broker may call, to learn that it was replaced.
	Exempt uint8
}

var errReplaced = errors.New("a broker with a new data directory has taken over the id")

// SetFence makes the node refuse brokers that have been replaced. Call it before any Raft group uses the node.
func (n *Node) SetFence(f Fence) { n.fence.Store(&f) }

// names are the two ends of a connection as its hello names them.
type names struct{ from, to raft.ServerID }

// namesFor returns the names for a new connection to a broker.
func (n *Node) namesFor(to raft.ServerID) names {
	both, f := names{n.options.ID, to}, n.fence.Load()
	if f == nil {
		return both
	}
	if generation, _ := f.Current(n.options.ID); generation > 0 {
		both.from += raft.ServerID("/" + strconv.Itoa(generation))
	}
	if generation, directory := f.Current(to); generation > 0 {
		both.to += raft.ServerID("/" + directory)
	}
	return both
}

// unqualify reduces the names in a dialer's hello to ids. A name for another data directory stays, and is refused.
func (n *Node) unqualify(h hello) (_ hello, generation int) {
	if f := n.fence.Load(); f != nil {
		h.to = raft.ServerID(strings.TrimSuffix(string(h.to), "/"+f.Directory))
	}
	id, number, _ := strings.Cut(string(h.from), "/")
	generation, _ = strconv.Atoi(number) // 0 if there is none
	h.from = raft.ServerID(id)
	return h, generation
}

// fences reports whether a request comes from a broker that has been replaced. A later generation than the known one
// passes: it may be the broker that brings the news.
func (n *Node) fences(r *Request) bool {
	f := n.fence.Load()
	if f == nil || r.Service == f.Exempt {
		return false
	}
	generation, _ := f.Current(r.From)
	return r.served.generation < generation
}

// Refence closes the dialed connections whose names are outdated. Call it after Fence.Current has changed.
func (n *Node) Refence() {
	n.mu.Lock()
	links := make([]*link, 0, len(n.links))
	for _, l := range n.links {
		links = append(links, l)
	}
	n.mu.Unlock()
	for _, l := range links {
		for conn := range l.connections {
			n.refence(conn)
		}
	}
}

func (n *Node) refence(c *Conn) {
	if c.names != n.namesFor(c.to) {
		c.close(errReplaced)
	}
}
