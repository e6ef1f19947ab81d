package state

import (
	"bytes"
	"slices"
)

// One scan of the base reads ahead until it reaches either limit.
const readAheadEntries, readAheadBytes = 64, 256 << 10

// maxReadAheadEntries is what the limit can grow to while all entries are used.
const maxReadAheadEntries = 1024

// readAhead serves scans that move forward in small steps, and the reads of what they find. Beginning a scan of the base
// costs far more than continuing it. It must be reset when the base changes.
type readAhead struct {
	eager    bool   // it also reads ahead for a scan that does not continue the previous one
	visited  []byte // the key that the previous scan of the base ended at
	from, to string // entries has all that the base has in this range
	entries  []baseEntry
	data     []byte // of entries
	at       int    // the result of the previous search
	steps    int    // the searches since the last load that have found the next entry
}

type baseEntry struct{ key, value []byte }

func (r *readAhead) reset() { *r = readAhead{eager: r.eager} }

func (r *readAhead) search(key []byte) (at int, found bool) {
	has := func(i int) bool { return i < len(r.entries) && bytes.Equal(r.entries[i].key, key) }
	switch {
	case has(r.at + 1):
		r.at, r.steps = r.at+1, r.steps+1
	case !has(r.at):
		r.at, found = slices.BinarySearchFunc(r.entries, key, func(e baseEntry, key []byte) int { return bytes.Compare(e.key, key) })
		return r.at, found
	}
	return r.at, true
}

// get returns the base's value if the key is in the range that was read. The value is valid until the next load.
func (r *readAhead) get(key []byte) (value []byte, known bool) {
	if string(key) < r.from || string(key) >= r.to {
		return nil, false
	}
	if at, found := r.search(key); found {
		value = r.entries[at].value
	}
	return value, true
}

// loaded returns the entries that were read, from a key on. It returns none if the base may have another one before them.
func (r *readAhead) loaded(from []byte) []baseEntry {
	if string(from) < r.from || string(from) >= r.to {
		return nil
	}
	at, _ := r.search(from)
	return r.entries[at:]
}

// scan is Base.Scan. It reads no further than end, which is at least to.
func (r *readAhead) scan(base Base, from, to, end string, visit func(key, value []byte) bool) error {
	for ; from < to; from = r.to {
		if from < r.from || from >= r.to {
			if !r.eager && from != r.to && !r.continues(from) {
				return base.Scan(from, to, func(key, value []byte) bool {
					r.visited = append(r.visited[:0], key...)
					return visit(key, value)
				})
			}
			if err := r.load(base, from, end); err != nil {
				return err
			}
		}
		at, _ := r.search([]byte(from))
		for _, e := range r.entries[at:] {
			if string(e.key) >= to || !visit(e.key, e.value) {
				return nil
			}
		}
	}
	return nil
}

// continues reports whether from is the visited key or the next possible one.
func (r *readAhead) continues(from string) bool {
	n := len(r.visited)
	return len(from) >= n && from[:n] == string(r.visited) && (from[n:] == "" || from[n:] == "\x00")
}

func (r *readAhead) load(base Base, from, end string) error {
	clear(r.entries)
	limit := min(max(2*r.steps, readAheadEntries), maxReadAheadEntries)
	r.from, r.to, r.entries, r.at, r.steps = from, end, r.entries[:0], 0, 0
	data := r.data[:0]
	err := base.Scan(from, end, func(key, value []byte) bool {
		if len(r.entries) == limit || len(data) >= readAheadBytes {
			r.to = string(key)
			return false
		}
		start := len(data)
		data = append(append(data, key...), value...)
		r.entries = append(r.entries, baseEntry{data[start : start+len(key)], data[start+len(key):]})
		return true
	})
	r.data = data
	if err != nil {
		r.reset()
	}
	return err
}
