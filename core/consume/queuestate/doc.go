// Package queuestate is the state of a work queue over a topic: which records have been delivered, how often, and until when they
// are leased. It is a pure state machine: time, lease ids and the contents of the topic are arguments.
//
// A record goes through the states of a share group (KIP-932):
//
//	        Observe              Lease            Ack
//	unread ---------> Available -------> Leased -------> finished
//	                      ^                | |              ^
//	                      +----------------+ +---> Dead ----+
//	                       Nack, lease over   Reject,     Archive
//	                                          last delivery failed
//
// Pending records, those between unread and finished, take memory. Their number is bounded, not the distance between their
// offsets as in Kafka, so a record that keeps failing does not hold up its partition.
//
// A record with a future due time is not pending. Observe gives it a Timer of a few bytes, and Release makes it available.
package queuestate
