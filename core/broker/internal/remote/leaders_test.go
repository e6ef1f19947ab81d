package remote

import (
	"log/slog"
	"net"
	"testing"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/raftstore/peer"
)

// TestLeaderThatWasRemoved: a request for a broker that the cluster has removed has had no effect, and goes to the next one.
func TestLeaderThatWasRemoved(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	d := NewDirectory("1", nil, "cluster", func() {})
	node, err := peer.Start(peer.Options{ID: "1", Cluster: d.ClusterID, Address: d.Address, Listener: ln, OnReachable: d.Note, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	l := Leaders{Peers: node, Reachable: new(Directory).Reachable, Version: func() uint64 { return 0 }, Lifetime: t.Context()}
	q := Question{Call: peerapi.CallSync, Message: &peerapi.Sync{}}
	if _, err := l.Call(t.Context(), "7", q, &peerapi.Done{}); !q.MayRepeat(err) {
		t.Errorf("a request for a broker whose address nobody knows: %v", err)
	}
}
