package main

import (
	"fmt"
	"hash/maphash"
	"strconv"
	"sync"
)

// tableChecker is the script of a query. A product may merge or repeat the results on the way, so single records are
// not checked. A burst ends when the whole output equals the query over the rows that the burst leaves.
type tableChecker struct {
	query
	database *database
	changes  []rowChange // of the burst
	seed     maphash.Seed

	mu        sync.Mutex
	want, got []uint64 // the hash of each key's result, or 0 for none
	waiting   *burst   // nil after its end
}

func newTableChecker(q query, rows int) *tableChecker {
	d := newDatabase(rows, q.joins)
	keys := max(len(d.orders), shops)
	return &tableChecker{query: q, database: d, seed: maphash.MakeSeed(), want: make([]uint64, keys), got: make([]uint64, keys)}
}

func (c *tableChecker) hash(value []byte) uint64 {
	if value == nil {
		return 0
	}
	return maphash.Bytes(c.seed, comparedPart(value)) | 1
}

func (c *tableChecker) begin(b *burst) {
	c.changes = c.changes[:0]
	for range b.count {
		c.changes = append(c.changes, c.database.next())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.want)
	c.evaluate(c.database, func(key int32, value []byte) { c.want[key] = c.hash(value) })
	var differing int64
	for key, want := range c.want {
		if c.got[key] != want {
			differing++
		}
	}
	c.waiting = b
	c.addMissingLocked(differing)
}

func (c *tableChecker) addMissingLocked(keys int64) {
	if b := c.waiting; b != nil && b.missing.Add(keys) == 0 {
		c.waiting = nil
		close(b.done)
	}
}

func (c *tableChecker) record(dst []byte, _ *burst, i int) (to int, key, value []byte) {
	change := &c.changes[i]
	if !change.deletes {
		value = change.appendRow(dst)
	}
	return int(change.table), strconv.AppendInt(nil, int64(change.id), 10), value
}

func (c *tableChecker) receive(_ *burst, _ int, key, value []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	k, err := strconv.Atoi(string(key))
	if err != nil || k < 0 || k >= len(c.got) {
		return fmt.Errorf("result with the unknown key %q", key)
	}
	wasRight := c.got[k] == c.want[k]
	c.got[k] = c.hash(value)
	switch isRight := c.got[k] == c.want[k]; {
	case isRight && !wasRight:
		c.addMissingLocked(-1)
	case wasRight && !isRight:
		c.addMissingLocked(1)
	}
	return nil
}
