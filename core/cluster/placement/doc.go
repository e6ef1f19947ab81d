// Package placement decides which brokers have the replicas of partitions, and which vote in the metadata group.
//
// Its functions are pure: they read an image of the metadata and return what to propose, in an order that depends on
// the image alone. Whoever proposes it does so again from a newer image when it is refused.
//
// Three things count, in this order: the replicas of a partition are in as many racks as there are; the replicas of a
// topic, and then those of all topics, are spread over the brokers; so are the preferred leaders. Racks with fewer
// brokers than others have more replicas for each. A rebalance that knows the sizes of partitions also spreads the bytes,
// by exchanges that keep the first two goals.
package placement
