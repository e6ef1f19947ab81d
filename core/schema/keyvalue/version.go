package keyvalue

import (
	"bytes"
	"encoding/binary"
)

// Version orders the records of one key in different partitions, for lookup tables, derivations and sinks alike. Within a partition,
// the offset decides instead. The fields are in the order of their precedence, and the greater value wins.
type Version struct {
	Generation int32 // metadata.Topic.Generation
	Timestamp  int64
	// Home is the topic's partition count if the default partitioner chooses this partition for the key, and otherwise 0. A replay
	// repeats timestamps, and writes each key to that partition.
	Home      int32
	Deletes   bool // the record is a tombstone
	Partition int32
}

// Rank returns bytes that sort as the versions do. The PostgreSQL sink stores them.
func (v Version) Rank() (rank [20]byte) {
	last := uint32(v.Partition)
	if v.Deletes {
		last |= 1 << 31
	}
	binary.BigEndian.PutUint32(rank[0:], uint32(v.Generation))
	binary.BigEndian.PutUint64(rank[4:], uint64(v.Timestamp)^1<<63)
	binary.BigEndian.PutUint32(rank[12:], uint32(v.Home))
	binary.BigEndian.PutUint32(rank[16:], last)
	return rank
}

// NewerThan reports whether v wins over a version in another partition.
func (v Version) NewerThan(other Version) bool {
	a, b := v.Rank(), other.Rank()
	return bytes.Compare(a[:], b[:]) > 0
}
