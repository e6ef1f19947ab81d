package shuffle

import (
	"hash/crc32"
	"hash/fnv"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// PartitionBy returns the partition that one partitioner chooses for a key. The empty set stands for metadata.Murmur2.
func PartitionBy(partitioner metadata.Partitioners, key []byte, partitions int32) int32 {
	switch partitioner {
	case metadata.CRC32:
		return int32(crc32.ChecksumIEEE(key) % uint32(partitions))
	case metadata.FNV1a:
		hash := fnv.New32a()
		_, _ = hash.Write(key) // it cannot fail
		number := int32(hash.Sum32()) % partitions
		return max(number, -number)
	default:
		return record.PartitionForKey(key, partitions)
	}
}

// RuleOut returns those of some partitioners that do not put a key into a partition. They do not agree on an empty key.
func RuleOut(candidates metadata.Partitioners, key []byte, number, partitions int32) (out metadata.Partitioners) {
	for p := metadata.Murmur2; p <= candidates; p <<= 1 {
		if candidates&p != 0 && (len(key) == 0 || PartitionBy(p, key, partitions) != number) {
			out |= p
		}
	}
	return out
}
