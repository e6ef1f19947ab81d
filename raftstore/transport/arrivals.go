package transport

import (
	"sync"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

// arrivals has the memory of the requests that Raft has yet to answer, by their last entry. Raft stores a suffix of a
// request's entries, or none. Safe for concurrent use.
type arrivals struct {
	mu      sync.Mutex // covers buffers
	buffers map[*raft.Log]*recycle.Buffer
}

// add returns the key of a request, or nil if it has no reusable memory.
func (a *arrivals) add(request any, b *recycle.Buffer) *raft.Log {
	args, ok := request.(*raft.AppendEntriesRequest)
	if !ok || b == nil || len(args.Entries) == 0 {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.buffers == nil {
		a.buffers = map[*raft.Log]*recycle.Buffer{}
	}
	last := args.Entries[len(args.Entries)-1]
	a.buffers[last] = b
	return last
}

func (a *arrivals) take(last *raft.Log) *recycle.Buffer {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := a.buffers[last]
	delete(a.buffers, last)
	return b
}

// TakeBuffer hands over the only reference to the memory of the request that Raft is storing, given its last entry.
// It returns nil if that memory is not reusable.
func (g *Group) TakeBuffer(last *raft.Log) *recycle.Buffer { return g.arrivals.take(last) }
