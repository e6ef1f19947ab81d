package group

import (
	"math"
	"testing"

	"github.com/hashicorp/raft"
)

func largeEntry(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: make([]byte, unappliedBytes/4)}
}

func TestBorrowedEntriesAreCopied(t *testing.T) {
	var u unapplied
	e := largeEntry(1, 1)
	u.keep([]*raft.Log{e}, true)
	e.Data[0] = 1 // the next request
	if u.get(1, 1).Data[0] != 0 {
		t.Error("a follower would be sent the bytes of another request")
	}
}

func TestReplacedEntriesAreNotServed(t *testing.T) {
	var u unapplied
	u.keep([]*raft.Log{largeEntry(1, 1), largeEntry(2, 1), largeEntry(3, 1)}, false)
	if u.get(2, 2) != nil {
		t.Error("an entry of another term is served")
	}
	u.keep([]*raft.Log{largeEntry(2, 2)}, false)
	if u.get(1, 1) == nil || u.get(2, 2) == nil || len(u.entries) != 2 {
		t.Errorf("after a truncation %d entries are kept", len(u.entries))
	}
}

func TestUnappliedEntriesAreBounded(t *testing.T) {
	var u unapplied
	for index := range uint64(10) {
		u.keep([]*raft.Log{largeEntry(1+index, 1)}, false)
	}
	if each := keptBytes(largeEntry(1, 1)); u.bytes != unappliedBytes/each*each {
		t.Errorf("%d bytes are kept", u.bytes)
	}
	if u.dropBefore(2); u.get(1, 1) != nil || u.get(2, 1) == nil || u.get(3, 1) == nil {
		t.Error("not those that were applied are dropped")
	}
	if u.dropAfter(2); u.get(2, 1) == nil || u.get(3, 1) != nil {
		t.Error("not those that are uncommitted are dropped")
	}
	if u.dropBefore(math.MaxUint64); u.bytes != 0 {
		t.Errorf("%d bytes are left", u.bytes)
	}
}
