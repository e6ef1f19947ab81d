package state

import "bytes"

// ascentReads is how many values must be found in key order before the next ones are read ahead.
const ascentReads = 8

// ascent serves reads of values that follow each other in key order, as when the timers of one time close their windows.
// It must be reset when the base changes.
type ascent struct {
	ahead readAhead
	// The values that were found in key order since the last scan:
	first, last []byte
	count       int
}

// get is Base.Get, but the value is valid only until the next call.
func (a *ascent) get(base Base, key []byte) (value []byte, err error) {
	if _, kind, _ := split(key); kind != kindValue {
		return base.Get(key)
	}
	ascends := bytes.Compare(key, a.last) > 0
	value, known := a.ahead.get(key)
	if !known && ascends && a.count >= ascentReads {
		a.count = 0
		if err := a.ahead.load(base, string(key), a.end(key)); err != nil {
			return nil, err
		}
		value, known = a.ahead.get(key)
	}
	if !known {
		value, err = base.Get(key)
	}
	if value != nil {
		if !ascends || a.count == 0 {
			a.first, a.count = append(a.first[:0], key...), 0
		}
		a.last, a.count = append(a.last[:0], key...), a.count+1
	}
	return value, err
}

// end returns where a scan from a key stops: after the keys that begin like all those since first. Deleted keys make a
// longer range slow.
func (a *ascent) end(key []byte) string {
	n := 0
	for n < min(len(key), len(a.first)) && key[n] == a.first[n] {
		n++
	}
	return max(string(key[:n])+"\xff", string(key)+"\x00")
}
