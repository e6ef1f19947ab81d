package queuestate

import (
	"cmp"
	"slices"
	"sort"
)

// Place is where a record is in the topic.
type Place struct {
	Partition int32
	Offset    int64
}

func (p Place) compare(other Place) int {
	return cmp.Or(cmp.Compare(p.Partition, other.Partition), cmp.Compare(p.Offset, other.Offset))
}

// Range is the offsets of a partition from From up to To, exclusive.
type Range struct {
	Partition int32
	From, To  int64
}

func (r Range) first() Place { return Place{r.Partition, r.From} }
func (r Range) end() Place   { return Place{r.Partition, r.To} }
func (r Range) len() int64   { return r.To - r.From }

func (r Range) contains(offset int64) bool { return r.From <= offset && offset < r.To }

func (r Range) covers(other Range) bool {
	return r.Partition == other.Partition && r.From <= other.From && other.To <= r.To
}

// state is the state of a pending record. The numbers are stored.
type state uint8

const (
	available state = 1 + iota
	leased
	dead // never delivered again, and not yet in the dead-letter topic
)

// status is all that is known of a pending record.
type status struct {
	State      state  `json:"state"`
	Deliveries int32  `json:"deliveries"`
	Lease      uint64 `json:"lease"` // the id of the last one
	Until      int64  `json:"until"` // nothing is done with the record before this time
	// Blocked means that the queue's view rejected the record or failed on it. Until is the time of the retry. The
	// record stays pending, because a dead letter would leak or lose it.
	Blocked bool `json:"blocked,omitempty"`
}

// span is consecutive records with one status: what is delivered together takes one.
type span struct {
	Range
	status
}

// spans are sorted, and do not overlap.
type spans []span

// search returns the index of the first span that ends after p, and whether it contains p.
func (ss spans) search(p Place) (int, bool) {
	i := sort.Search(len(ss), func(i int) bool {
		return ss[i].Partition > p.Partition || ss[i].Partition == p.Partition && ss[i].To > p.Offset
	})
	return i, i < len(ss) && ss[i].Partition == p.Partition && ss[i].From <= p.Offset
}

// beginning returns the index that a span which begins at p has or would have, and whether there is one.
func (ss spans) beginning(p Place) (int, bool) {
	return slices.BinarySearchFunc(ss, p, func(s span, p Place) int { return s.first().compare(p) })
}

// overlapping returns the spans that have records in r. They alias ss.
func (ss spans) overlapping(r Range) spans {
	from, _ := ss.search(r.first())
	to, _ := ss.beginning(r.end())
	return ss[from:max(from, to)]
}

func (ss spans) get(p Place) (status, bool) {
	if i, ok := ss.search(p); ok {
		return ss[i].status, true
	}
	return status{}, false
}

func (ss *spans) set(p Place, to status) {
	i := ss.remove(p)
	if i > 0 && (*ss)[i-1].end() == p && (*ss)[i-1].status == to {
		(*ss)[i-1].To++
		return
	}
	*ss = slices.Insert(*ss, i, span{Range{p.Partition, p.Offset, p.Offset + 1}, to})
}

// remove returns the index of the first span after p.
func (ss *spans) remove(p Place) int {
	i, ok := ss.search(p)
	if !ok {
		return i
	}
	switch s := &(*ss)[i]; {
	case s.len() == 1:
		*ss = slices.Delete(*ss, i, i+1)
	case p.Offset == s.From:
		s.From++
	case p.Offset == s.To-1:
		s.To--
		i++
	default:
		rest := *s
		s.To, rest.From = p.Offset, p.Offset+1
		i++
		*ss = slices.Insert(*ss, i, rest)
	}
	return i
}
