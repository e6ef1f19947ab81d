package remote

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/peer"
)

// What brokers ask each other for, besides peerapi.Service. A number never gets another meaning.
const (
	ServiceMetadata    uint8 = 17 + iota // a change of the metadata, asked of the broker that leads it
	ServiceStatus                        // an api.Broker as JSON
	ServiceGetModule                     // a module's bytes, by its hash
	ServicePutModule                     // a hash, and the bytes
	ServiceReaches                       // whether the broker with an id can be reached: a byte, or none
	ServiceLed                           // which groups of a list have a leader; lists of names as JSON
	ServicePipeline                      // the write pipeline of a topic and what it did there: its name, an api.Pipeline as JSON
	ServiceRemoved                       // whether the cluster has removed the broker that asks: a byte, or none
	ServiceReplica                       // the condition of a replica: a replicaQuery and a replicaReport as JSON
	ServiceScrub                         // begin to verify all replicas; no payload
	ServiceEpochs                        // a message of package witness, and one in return
	ServiceLeaders                       // the Kafka address and what a broker leads: a leaderQuery and a leaderReport as JSON
	ServiceDisk                          // why a broker's disk cannot be written: a word, or none
	ServiceRejoin                        // a rejoinQuery and a group.Standing as JSON
	ServiceApply                         // wait until a metadata change is in force: a change as JSON, no response
	ServiceExpired                       // whether a broker's lease has expired: an expiryQuery as JSON; a byte, or none
	ServiceLagging                       // the replicas of the asking broker that are not in sync: a lagReport as JSON
	ServiceBackup                        // one step of a backup session, as JSON
	ServiceState                         // a derive.StateQuery and a derive.StatePage as JSON
	ServiceAddresses                     // peer addresses that the metadata does not have yet: a list of relocations as JSON, no response
	ServiceAccounts                      // the accounts of views and derivations: an accountQuery and an accountReport as JSON
	ServiceTables                        // the copies of lookup tables: no payload, and an api.TableCopy for each name as JSON
	ServiceConnectors                    // the local state of connectors: a list of their ids, and a report for each id, as JSON
	ServiceFinalize                      // release the hold on the format version; no payload
	ServiceTakeOver                      // a step of a take-over and its outcome, as JSON
	ServiceSecretKeys                    // the ids of a broker's keys for secrets: no payload, and a report as JSON
	ServiceAcknowledge                   // acknowledge discarded records: a Discarder as JSON, and an empty JSON object
	ServiceDrain                         // the progress of the steps that a deployment drains or holds: nodes and reports as JSON
	ServiceDelays                        // the writes that a broker has delayed: notices as JSON, and an empty JSON object
)

// Forwarder implements controller.Forwarder.
type Forwarder struct{ Peers Peers } // nil for a broker that stays alone

func (f Forwarder) Forward(ctx context.Context, to raft.ServerID, entry []byte) ([]byte, error) {
	if f.Peers == nil {
		return nil, peer.ErrUnreachable
	}
	return f.Peers.Call(ctx, to, ServiceMetadata, entry)
}
