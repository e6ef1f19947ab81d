package transport

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

// The memory of an entry stays referenced while the pipeline may have to repeat it, and is released afterwards.
func TestBuffersOutlastARepeatedCall(t *testing.T) {
	c := startCluster(t, "1", "2")
	from, to := c.brokers[0].network.Group("orders"), c.brokers[1].network.Group("orders")
	defer from.Close()
	defer to.Close()
	calls := to.Consumer()
	opened, err := from.AppendEntriesPipeline("2", "")
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	want := bytes.Repeat([]byte("entry"), 10_000)
	data, buffer := recycle.Get(len(want))
	copy(data, want)
	buffer.Retain() // the test's own reference
	args := &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Index: 1, Data: data}}}
	if _, err := opened.(*pipeline).AppendBuffered(args, new(raft.AppendEntriesResponse), recycle.Buffers{buffer}); err != nil {
		t.Fatal(err)
	}
	receive := func() (raft.RPC, *raft.Log) {
		t.Helper()
		rpc := <-calls
		await(t, "the call's reference has ended", func() bool { return buffer.References() <= 2 })
		entry := rpc.Command.(*raft.AppendEntriesRequest).Entries[0]
		if n := buffer.References(); n != 2 || !bytes.Equal(entry.Data, want) {
			t.Fatalf("an unanswered call leaves %d references, and has delivered %.20q", n, entry.Data)
		}
		return rpc, entry
	}
	success := &raft.AppendEntriesResponse{Term: 1, Success: true}
	first, _ := receive()
	c.cutAll()
	second, entry := receive()
	if taken := to.TakeBuffer(entry); taken == nil || taken.References() != 1 || to.TakeBuffer(entry) != nil {
		t.Error("the follower's memory is not handed over exactly once")
	}
	first.Respond(success, nil)
	second.Respond(success, nil)
	if <-opened.Consumer(); buffer.References() != 1 {
		t.Errorf("%d references are left after the answer, want 1", buffer.References())
	}
	if to.Close(); len(to.arrivals.buffers) != 0 {
		t.Error("the memory of an answered request is still listed")
	}
}
