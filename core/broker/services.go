package broker

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

// What brokers ask each other for, besides peerapi.Service. A number never gets another meaning.
const (
	serviceMetadata  uint8 = 17 + iota // a change of the metadata, asked of the broker that leads it
	serviceStatus                      // an api.Broker as JSON
	serviceGetModule                   // a module's bytes, by its hash
	servicePutModule                   // a hash, and the bytes
	serviceReaches                     // whether the broker with an id can be reached: a byte, or none
	serviceLed                         // which groups of a list have a leader; lists of names as JSON
	servicePipeline                    // the write pipeline of a topic and what it did there: its name, an api.Pipeline as JSON
	serviceRemoved                     // whether the cluster has removed the broker that asks: a byte, or none
	serviceReplica                     // the condition of a replica: a replicaQuery and a replicaReport as JSON
	serviceScrub                       // begin to verify all replicas; no payload
	serviceEpochs                      // a message of package witness, and one in return
)

// forwarder implements controller.Forwarder.
type forwarder struct{ peers Peers } // nil for a broker that stays alone

func (f forwarder) Forward(ctx context.Context, to raft.ServerID, entry []byte) ([]byte, error) {
	if f.peers == nil {
		return nil, peer.ErrUnreachable
	}
	return f.peers.Call(ctx, to, serviceMetadata, entry)
}
