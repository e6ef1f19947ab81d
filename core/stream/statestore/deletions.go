package statestore

import "bytes"

// minRangeKeys is the number of adjacent keys that are deleted as a range. Each range slows the reads of a memtable down.
const minRangeKeys = 1024

// deleteAll adds the deletions of sorted keys, between which the batch has no change. A window that closes deletes many adjacent
// keys. As a range, they let the database drop whole files instead of merging each of them with its deletion.
func (b *Batch) deleteAll(keys [][]byte) error {
	for len(keys) >= minRangeKeys {
		n, err := b.copy.countAdjacent(keys)
		if err != nil {
			return err
		}
		if n < minRangeKeys { // the scans must not cost more than the deletions
			n = minRangeKeys
			b.deleteEach(keys[:n])
		} else {
			b.batch.deleteRange(b.copy.key(string(keys[0])), b.copy.key(string(keys[n-1])+"\x00"))
			b.copy.filter.Load().noteDeleted(n)
		}
		keys = keys[n:]
	}
	b.deleteEach(keys)
	return nil
}

func (b *Batch) deleteEach(keys [][]byte) {
	for _, key := range keys {
		b.Set(key, nil)
	}
}

// countAdjacent returns how many of some sorted keys precede the first other key that the database has among them.
func (c *Copy) countAdjacent(keys [][]byte) (n int, err error) {
	adjacent := true
	err = c.scanStored(string(keys[0]), string(keys[len(keys)-1]), func(stored, _ []byte) bool {
		for bytes.Compare(keys[n], stored) < 0 {
			n++
		}
		adjacent = bytes.Equal(keys[n], stored)
		return adjacent
	})
	if adjacent {
		n = len(keys)
	}
	return n, err
}
