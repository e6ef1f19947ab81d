package state

import "bytes"

// ascentReads is how many values must be found in key order before the next ones are read ahead.
const ascentReads = 8

// ascent serves reads of values that follow each other in key order, as when the timers of one time close their windows.
// It must be reset when the base changes.
type ascent struct {
	ahead readAhead
	last  []byte // the key of the last value that was found
	count int    // of values in key order since the last scan
}

// get is Base.Get.
func (a *ascent) get(base Base, key []byte) (value []byte, err error) {
	stage, kind, _ := split(key)
	if kind != kindValue {
		return base.Get(key)
	}
	ascends := bytes.Compare(key, a.last) > 0
	value, known := a.ahead.get(key)
	switch {
	case known:
	case ascends && a.count >= ascentReads:
		a.count = 0
		err = a.ahead.load(base, string(key), behind(prefixOf(string(stage), kindValue)))
		value, _ = a.ahead.get(key)
	default:
		value, err = base.Get(key)
	}
	if value != nil {
		if a.last = append(a.last[:0], key...); ascends {
			a.count++
		} else {
			a.count = 0
		}
	}
	return value, err
}
