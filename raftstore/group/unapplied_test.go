package group

import (
	"math"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
)

func largeEntry(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: make([]byte, unappliedBytes/4)}
}

func peek(u *unapplied, index, term uint64) *raft.Log {
	return u.get(index, term, new(recycle.Buffers))
}

func TestBorrowedEntriesAreCopied(t *testing.T) {
	var u unapplied
	e := largeEntry(1, 1)
	u.keepCopies([]*raft.Log{e}, recycle.Get)
	e.Data[0] = 1 // the next request
	if peek(&u, 1, 1).Data[0] != 0 {
		t.Error("a follower would be sent the bytes of another request")
	}
}

func TestReplacedEntriesAreNotServed(t *testing.T) {
	var u unapplied
	u.keep([]*raft.Log{largeEntry(1, 1), largeEntry(2, 1), largeEntry(3, 1)}, nil)
	if peek(&u, 2, 2) != nil {
		t.Error("an entry of another term is served")
	}
	u.keep([]*raft.Log{largeEntry(2, 2)}, nil)
	if peek(&u, 1, 1) == nil || peek(&u, 2, 2) == nil || len(u.entries) != 2 {
		t.Errorf("after a truncation %d entries are kept", len(u.entries))
	}
}

func TestUnappliedEntriesAreBounded(t *testing.T) {
	var u unapplied
	for index := range uint64(10) {
		u.keep([]*raft.Log{largeEntry(1+index, 1)}, nil)
	}
	if each := keptBytes(largeEntry(1, 1)); u.bytes != unappliedBytes/each*each {
		t.Errorf("%d bytes are kept", u.bytes)
	}
	if u.dropBefore(2); peek(&u, 1, 1) != nil || peek(&u, 2, 1) == nil || peek(&u, 3, 1) == nil {
		t.Error("not those that were applied are dropped")
	}
	if u.dropAfter(2); peek(&u, 2, 1) == nil || peek(&u, 3, 1) != nil {
		t.Error("not those that are uncommitted are dropped")
	}
	if u.dropBefore(math.MaxUint64); u.bytes != 0 {
		t.Errorf("%d bytes are left", u.bytes)
	}
}

func TestBoundIncludesTheUnusedPartOfBuffers(t *testing.T) {
	oversized := func(n int) ([]byte, *recycle.Buffer) {
		data, buffer := recycle.Get(1 << 20)
		return data[:n], buffer
	}
	var leader, follower unapplied
	for index := range uint64(20) {
		entries := []*raft.Log{{Index: 1 + index, Term: 1, Data: make([]byte, 400<<10)}}
		leader.keepCopies(entries, oversized)
		_, buffer := oversized(0)
		follower.keep(entries, buffer)
	}
	for name, u := range map[string]*unapplied{"leader": &leader, "follower": &follower} {
		held := 0
		for _, e := range u.entries {
			held += e.buffer.Size()
		}
		if held == 0 || held > unappliedBytes {
			t.Errorf("the %s holds %d bytes", name, held)
		}
		if u.dropBefore(math.MaxUint64); u.bytes != 0 {
			t.Errorf("the %s has %d bytes left", name, u.bytes)
		}
	}
}

func TestLastEntryOfARequestCountsItsWholeBuffer(t *testing.T) {
	var u unapplied
	data, buffer := recycle.Get(1 << 20)
	u.keep([]*raft.Log{{Index: 1, Data: data[:1<<19]}, {Index: 2, Data: data[1<<19:][:10]}, {Index: 3}}, buffer)
	for left := 3; left > 0; left-- {
		if want := buffer.Size() + left*entryBytes; u.bytes != want {
			t.Errorf("%d entries take %d bytes, want %d", left, u.bytes, want)
		}
		u.dropBefore(uint64(5 - left))
	}
	if u.bytes != 0 {
		t.Errorf("%d bytes are left", u.bytes)
	}
}

// The entries of one request share a buffer, which is released with the last entry or reader.
func TestKeptEntriesHoldTheirMemory(t *testing.T) {
	var u unapplied
	_, buffer := recycle.Get(1 << 20)
	expect := func(when string, want int) {
		t.Helper()
		if got := buffer.References(); got != want {
			t.Fatalf("%s: %d references, want %d", when, got, want)
		}
	}
	u.keep([]*raft.Log{{Index: 1, Term: 1}, {Index: 2, Type: raft.LogNoop}, {Index: 3, Term: 1}, {Index: 4, Term: 1}}, buffer)
	expect("three entries are kept", 1+3)
	u.keep([]*raft.Log{largeEntry(5, 1), largeEntry(6, 1), largeEntry(7, 1)}, nil)
	_, other := recycle.Get(1 << 20)
	if u.keep([]*raft.Log{{Index: 8, Term: 1}}, other); other.References() != 1 {
		t.Errorf("an entry that does not fit leaves %d references, want 1", other.References())
	}
	var held recycle.Buffers
	u.get(1, 1, &held)
	u.get(3, 2, &held)
	expect("one is read", 1+3+1)
	u.keep([]*raft.Log{largeEntry(4, 2)}, nil)
	expect("one is replaced", 1+2+1)
	u.dropBefore(math.MaxUint64)
	expect("all are applied", 1+1)
	held.Release()
	expect("the reader has finished", 1)
}
