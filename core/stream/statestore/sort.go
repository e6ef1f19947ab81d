package statestore

import (
	"bytes"
	"encoding/binary"
	"slices"
)

const (
	// A rank has rankBytes of a key in its upper half, and the index of the change in its lower half.
	rankBytes = 4
	// fewRanks are sorted by their whole keys.
	fewRanks = 8
)

// sorted returns changes in key order. Keys are scattered in memory and have long common prefixes, so it sorts integers with a few
// bytes of each key, and then each group of equal ones by the next bytes that differ.
func sorted(changes []change) []change {
	ranks := make([]uint64, len(changes))
	for i := range ranks {
		ranks[i] = uint64(i)
	}
	sortRanks(changes, ranks, 0)
	result := make([]change, len(changes))
	for i, rank := range ranks {
		result[i] = changes[uint32(rank)]
	}
	return result
}

// sortRanks sorts keys whose first depth bytes are equal, if short keys are padded with zeros.
func sortRanks(changes []change, ranks []uint64, depth int) {
	key := func(rank uint64) []byte { return changes[uint32(rank)].key }
	if len(ranks) <= fewRanks || slices.ContainsFunc(ranks, func(rank uint64) bool { return len(key(rank)) < depth }) {
		slices.SortFunc(ranks, func(a, b uint64) int { return bytes.Compare(key(a), key(b)) })
		return
	}
	common := key(ranks[0])[depth:]
	for _, rank := range ranks {
		for !bytes.HasPrefix(key(rank)[depth:], common) {
			common = common[:len(common)-1]
		}
	}
	depth += len(common)
	for i, rank := range ranks {
		var head [rankBytes]byte
		copy(head[:], key(rank)[depth:])
		ranks[i] = uint64(binary.BigEndian.Uint32(head[:]))<<32 | uint64(uint32(rank))
	}
	slices.Sort(ranks)
	for start, end := 0, 0; start < len(ranks); start = end {
		for end < len(ranks) && ranks[end]>>32 == ranks[start]>>32 {
			end++
		}
		if end-start > 1 {
			sortRanks(changes, ranks[start:end], depth+rankBytes)
		}
	}
}
