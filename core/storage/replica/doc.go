// Package replica runs one Raft group around a state machine. It starts the group on given stores, observes
// leadership, proposes entries, takes snapshots on demand, translates errors of Raft to errcode, and ends
// everything in order. Partitions and the metadata are state machines on it.
//
// Raft itself runs in groups of several servers. In a group of one a soleVoter takes its place, behind the same interface,
// orderer, and on the same stores. StartRaft and StopRaft replace the one by the other.
//
// # Leadership
//
// Starting never waits for a leader. A leader admits nothing before its state machine has applied every
// entry of earlier terms: it proposes a barrier when it is elected, and is Ready when that is applied.
// Lead returns a Leadership, which identifies the election. A proposal carries the Leadership under which
// its preconditions were checked, and is refused under another:
//
//	this replica                                    another replica
//	is Ready; Lead returns 1; the state is checked
//	loses its leadership                            leads, writes the same batch
//	is elected, catches up, is Ready (2)            follows
//	Propose(1, entry) is refused
//
// An accepted proposal may still wait in Raft's queue when the leadership ends, and Raft may take it from
// there after this replica is elected again. The queue is first in, first out, and the barrier of the new
// leadership comes later. So Raft stores such a proposal before the replica is Ready again, and storeGate
// refuses it there. Raft adopts a membership change even if the store refuses it, so that instance is fenced and
// restarted from the stores: see group.ErrDiverged.
//
// # Replicas that lack entries
//
// Raft sends a follower that lacks entries which the log has no longer the newest snapshot. In a log that holds
// records for readers (RecordLog) there are more entries before that snapshot, and the follower would never get
// them. So it is sent a snapshot of the log's base, with a state that may be newer:
//
//	leader's log         base |==========================
//	its snapshots                   ^ oldest       ^ newest
//	what is sent         base, with the state of the oldest
//	follower's log       base |==========================
//	  its entries             passed | applied
//
// The follower restores the state, empties its log unless it holds the base, and gets every entry after the
// base. Those that the state includes are passed: readers see their records, and nothing else happens. See
// snapshots, sink, rebase and fsm.
//
// # The end
//
// A replica that failed (its log takes no more entries, or an entry could not be applied) ends its orderer: Raft
// would otherwise start elections again and again. Raft does not answer proposals that are still in its queue when it
// ends. So both Fail and Close first refuse new proposals, then wait until the earlier ones are answered, and then end
// the orderer.
package replica
