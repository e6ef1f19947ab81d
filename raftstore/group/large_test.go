package group

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"
)

// heads is a log in memory that leaves out what is large.
type heads struct{ *raft.InmemStore }

func (h heads) GetHead(index uint64, most int, out *raft.Log) (whole bool, err error) {
	if err := h.GetLog(index, out); err != nil || len(out.Data)+len(out.Extensions) <= most {
		return true, err
	}
	out.Data, out.Extensions = nil, nil
	return false, nil
}

// TestLargeEntriesAreReadInTurn: what raft gets of large entries has no data; that is read, all of it and once, for one piece
// after the other.
func TestLargeEntriesAreReadInTurn(t *testing.T) {
	log := heads{raft.NewInmemStore()}
	a := &raft.AppendEntriesRequest{Term: 90, PrevLogEntry: 4, PrevLogTerm: 2, LeaderCommitIndex: 100}
	for i := range 10 {
		e := &raft.Log{Index: uint64(5 + i), Term: uint64(3 + i), Data: bytes.Repeat([]byte{byte(i)}, i*pieceBytes/4), Extensions: []byte("e")}
		mustDo(t, log.StoreLog(e))
		var head raft.Log
		mustDo(t, getHead(log, e.Index, &head))
		if isUnread(&head) != (i > 0) || len(head.Data) > 1 {
			t.Errorf("of %d bytes raft gets %d", len(e.Data), len(head.Data))
		}
		a.Entries = append(a.Entries, &head)
	}
	index, term, pieces := a.PrevLogEntry, a.PrevLogTerm, 0
	for rest := a; rest != nil; pieces++ {
		var first piece
		var err error
		first, rest, err = (&payloads{log: log}).cut(rest)
		mustDo(t, err)
		size := first.size
		if first.PrevLogEntry != index || first.PrevLogTerm != term {
			t.Errorf("piece %d follows %d/%d, not %d/%d", pieces, first.PrevLogEntry, first.PrevLogTerm, index, term)
		}
		for _, e := range first.Entries {
			n := int(e.Index - 5)
			if len(e.Data) != n*pieceBytes/4 || n > 0 && e.Data[0] != byte(n) || string(e.Extensions) != "e" {
				t.Errorf("entry %d has %d bytes", e.Index, len(e.Data))
			}
			index, term, size = e.Index, e.Term, size-len(e.Data)-1
		}
		if size != 0 {
			t.Errorf("piece %d is %d bytes smaller than it says", pieces, size)
		}
		if want := uint64(100); rest == nil && first.LeaderCommitIndex != want || rest != nil && first.LeaderCommitIndex > index {
			t.Errorf("piece %d ends with entry %d and commits %d", pieces, index, first.LeaderCommitIndex)
		}
	}
	if index != 14 || pieces != 7 {
		t.Errorf("%d pieces up to index %d", pieces, index)
	}
}

// TestReplacedEntryIsNotSent: another entry has taken the place of one that raft wants to send, or to apply.
func TestReplacedEntryIsNotSent(t *testing.T) {
	log := heads{raft.NewInmemStore()}
	mustDo(t, log.StoreLog(&raft.Log{Index: 1, Term: 2, Data: make([]byte, largeBytes+1)}))
	if _, err := (&payloads{log: log}).whole(&raft.Log{Index: 1, Term: 1, Data: unread}, nil); err == nil {
		t.Error("an entry of another term is taken for it")
	}
}
