package statestore

import (
	"context"
	"hash/maphash"
	"math/bits"
	"sync/atomic"
)

// A filter is built with twice the bits that its keys need, and rebuilt when that room is used up.
const (
	filterBitsPerKey = 10 // at which about 2 % of the absent keys pass
	minFilterKeys    = 4096
	// Keys that come and go use up the room, and each rebuild reads all values. A filter therefore gets at least this
	// part of its memory, up to roomyFilterKeys.
	roomyFilterShare, roomyFilterKeys = 16, 1 << 19
)

var filterSeed = maphash.MakeSeed()

// filter is a Bloom filter of a copy's keys in the database, with one word per key. It answers for an absent key in one memory
// access, where Pebble searches each memtable and each level.
type filter struct {
	words []atomic.Uint64
	// Only the writer of the copy uses these.
	capacity int64 // keys, including deleted ones, at which the filter is rebuilt
	deleted  int64
}

// filterCapacity returns the capacity for the filter of a copy.
func filterCapacity(keys, maxBytes int64) int64 {
	return max(2*keys, minFilterKeys, min(maxBytes/roomyFilterShare*8/filterBitsPerKey, roomyFilterKeys))
}

func newFilter(capacity, maxBytes int64) *filter {
	words := max(min(capacity*filterBitsPerKey/64, maxBytes/8), 1)
	return &filter{words: make([]atomic.Uint64, words), capacity: capacity}
}

func (f *filter) bytes() int64 {
	if f == nil {
		return 0
	}
	return int64(len(f.words)) * 8
}

func (f *filter) noteDeleted(keys int) {
	if f != nil {
		f.deleted += int64(keys)
	}
}

func hashOf(key []byte) uint64 { return maphash.Bytes(filterSeed, key) }

func (f *filter) locate(hash uint64) (word *atomic.Uint64, mask uint64) {
	index, _ := bits.Mul64(hash, uint64(len(f.words)))
	for i := range 5 {
		mask |= 1 << (hash >> (6 * i) & 63)
	}
	return &f.words[index], mask
}

func (f *filter) add(key []byte) {
	word, mask := f.locate(hashOf(key))
	word.Or(mask)
}

// mayHave takes the hashOf a key.
func (f *filter) mayHave(hash uint64) bool {
	word, mask := f.locate(hash)
	return word.Load()&mask == mask
}

// RefreshFilter speeds up the lookup of absent keys in a copy that has this many keys. It scans the copy each time the
// number of keys that were added has doubled. It must not be called while a Batch is unapplied.
func (c *Copy) RefreshFilter(ctx context.Context, keys int64) error {
	share := c.store.evenShare()
	if f := c.filter.Load(); f != nil && keys+f.deleted <= f.capacity && f.bytes() <= 2*share {
		return nil
	}
	c.filter.Store(nil)
	f := newFilter(filterCapacity(keys, share), share)
	err := c.scanStored("", "\xff", func(key, _ []byte) bool {
		f.add(key)
		return ctx.Err() == nil
	})
	if err == nil && ctx.Err() == nil { // an interrupted scan leaves the copy slower, but correct
		c.filter.Store(f)
	}
	return err
}
