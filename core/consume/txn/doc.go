// Package txn coordinates transactions by two-phase commit, as Kafka does (KIP-98). The state of each transactional id is written
// to a partition of an internal topic before anybody acts on it: see package statelog.
//
//	empty, complete_* --first write--> ongoing --commit, abort, timeout--> prepare_* --all markers written--> complete_*
//
// A partition or a consumer group is added to a transaction before it takes anything of it. The entry with prepare_commit or
// prepare_abort is the decision. Whoever coordinates afterwards sends the markers, as often as it takes.
//
// Each transaction has an epoch of its own (KIP-890). So a marker can be repeated at any time, also by a coordinator that has been
// replaced, and a request that comes late is never taken for one of the next transaction. A producer learns its next transaction
// when it ends one. Init skips an epoch that nobody else learns, which fences all earlier producers of the transactional id.
//
// Kafka clients without KIP-890 keep their epoch from one transaction to the next. Serials then take the place of
// epochs between the coordinator and the participants: see kafka.go.
package txn
