package group

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Raft reads up to 1,024 entries before it sends them, or hands them to the state machine, however large they are. So it
// gets large ones without their data, which is read when it is their turn.

const (
	// largeBytes is from where on entries are read in two steps.
	largeBytes = 16 << 10
	// pieceBytes is how much is read, and sent, at a time. Clients' writes wait behind the pieces of a replica that catches up.
	pieceBytes = 1 << 20
)

// HeadLog is a log that can read an entry without its data.
type HeadLog interface {
	raft.LogStore
	// GetHead is GetLog, but leaves out Data and Extensions if these are more than most bytes: whole is false then.
	// It may also leave out smaller ones.
	GetHead(index uint64, most int, out *raft.Log) (whole bool, err error)
}

// unread is the data of an entry whose data was left out.
var unread = []byte{0}

func isUnread(e *raft.Log) bool { return len(e.Data) == 1 && &e.Data[0] == &unread[0] }

// getHead reads an entry, without its data if the log leaves that out. Raft itself reads what its own entries say.
func getHead(log raft.LogStore, index uint64, out *raft.Log) error {
	heads, ok := log.(HeadLog)
	if !ok {
		return log.GetLog(index, out)
	}
	whole, err := heads.GetHead(index, largeBytes, out)
	switch {
	case err != nil || whole:
		return err
	case out.Type != raft.LogCommand:
		return log.GetLog(index, out)
	}
	out.Data = unread
	return nil
}

// payloads finds the data that getHead has left out.
type payloads struct {
	log    raft.LogStore
	recent unapplied
}

// whole returns an entry with its data, which must not be changed.
func (p *payloads) whole(e *raft.Log) (*raft.Log, error) {
	if !isUnread(e) {
		return e, nil
	}
	if whole := p.recent.get(e.Index, e.Term); whole != nil {
		return whole, nil
	}
	whole := new(raft.Log)
	err := p.log.GetLog(e.Index, whole)
	if err == nil && whole.Term != e.Term {
		err = errReplaced
	}
	return whole, err
}

// errReplaced is for an entry in whose place there is another by now: this server leads no longer.
var errReplaced = errors.New("the entry was replaced")

// isGone reports whether an entry could not be read as it is not there any more, which is no failure of the log.
func isGone(err error) bool {
	return errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, errReplaced)
}

// cut reads the data of as many entries of a request as are sent at once, which are size bytes. rest is a request for those
// behind them, nil if there are none.
func (p *payloads) cut(a *raft.AppendEntriesRequest) (first, rest *raft.AppendEntriesRequest, size int, err error) {
	one := *a
	one.Entries = make([]*raft.Log, 0, len(a.Entries))
	for i, head := range a.Entries {
		if size >= pieceBytes {
			before, two := a.Entries[i-1], *a
			// A follower takes what it has beyond these entries for committed too, if this index says so.
			one.LeaderCommitIndex = min(a.LeaderCommitIndex, before.Index)
			two.Entries, two.PrevLogEntry, two.PrevLogTerm = a.Entries[i:], before.Index, before.Term
			return &one, &two, size, nil
		}
		e, err := p.whole(head)
		if err != nil {
			return nil, nil, 0, err
		}
		size += payloadBytes(e)
		one.Entries = append(one.Entries, e)
	}
	return &one, nil, size, nil
}
