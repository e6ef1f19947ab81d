// Package groupstate is what consumers that share the work agree on: who they are, which partitions each of them reads,
// and how far the group has come. It is a state machine without clock or I/O, which a coordinator drives.
//
// # Generations
//
// A group's generation grows with every change of who reads what. A member says by which generation it acts, that of the
// last answer that it has got, and a claim on a partition knows the generation in which it began. So a commit is refused
// that was made before the partition was somebody else's for a while, or was set back, and nothing else is.
//
// # Who reads a partition
//
// A partition has one claim at most. When it is to go to another member, the claim gets an end, a generation: its holder is
// told so, finishes what it has in hand, commits, and gives the partition up by asking for records by that generation or a
// later one. Only then does the other member get its claim. All other partitions are read on meanwhile.
//
// # Other protocols
//
// Members of Kafka's consumer protocol (KIP-848) use the same claims. Their epoch is Member.Changed, and they give a
// partition up by no longer listing it. Members of Kafka's classic protocol are in Group.Classic and have no claims.
// All kinds share the offsets.
package groupstate
