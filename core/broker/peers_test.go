package broker

import (
	"log/slog"
	"net"
	"testing"

	"github.com/wasmill/wasmill/core/peerapi"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// TestLeaderThatWasRemoved: a request for a broker that the cluster has removed has had no effect, and goes to the next one.
func TestLeaderThatWasRemoved(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	d := newDirectory("1", nil, "cluster", func() {})
	node, err := peer.Start(peer.Options{ID: "1", Cluster: d.clusterID, Address: d.address, Listener: ln, OnReachable: d.note, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	l := leaders{peers: node, reachable: new(directory).reachable, version: func() uint64 { return 0 }, lifetime: t.Context()}
	q := question{call: peerapi.CallSync, message: &peerapi.Sync{}}
	if _, err := l.call(t.Context(), "7", q, &peerapi.Done{}); !q.mayRepeat(err) {
		t.Errorf("a request for a broker whose address nobody knows: %v", err)
	}
}
