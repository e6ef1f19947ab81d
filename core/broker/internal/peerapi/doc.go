// Package peerapi has what brokers say to each other about partitions: the bytes of a request that one of them sends to
// the broker that leads a partition, and of the answer. How they get there is not its business.
//
// A message has a version and its fields, which it says once, in a method that both writes and reads them. The record
// batches that belong to it are beside it, as they are: behind a request, before an answer.
// docs/formats/internal.md has the table.
package peerapi
