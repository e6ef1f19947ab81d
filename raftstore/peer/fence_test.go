package peer

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// TestFence replaces broker b while its predecessor is still connected in both directions.
func TestFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork()
		start := func(id raft.ServerID, directory string, generation *atomic.Int32) *Node {
			n := net.start(t, id)
			handleEcho(n)
			n.Receive(echo+1, func(r *Request) { r.Answer() })
			n.SetFence(Fence{Directory: directory, Exempt: echo + 1, Current: func(id raft.ServerID) (int, string) {
				if id != "b" {
					return 0, ""
				}
				return int(generation.Load()), "new"
			}})
			return n
		}
		want := func(what string, from *Node, to raft.ServerID, service uint8, works bool) {
			t.Helper()
			if _, err := from.Call(t.Context(), to, service); works != (err == nil) || !works && !errors.Is(err, ErrUnreachable) {
				t.Errorf("%s: %v", what, err)
			}
		}
		var known, unaware atomic.Int32
		a, old := start("a", "a", &known), start("b", "old", &unaware)
		want("before, inbound", old, "a", echo, true)
		want("before, outbound", a, "b", echo, true)

		known.Store(1)
		a.Refence()
		synctest.Wait()
		want("from the predecessor", old, "a", echo, false)
		want("to the predecessor", a, "b", echo, false)
		want("the exempt service", old, "a", echo+1, true)

		replacement := start("b", "new", &known)
		start("c", "c", &unaware)
		want("from the replacement", replacement, "a", echo, true)
		want("to a broker that has not heard of it", replacement, "c", echo, true)
		want("to the replacement", start("d", "d", &known), "b", echo, true)
	})
}
