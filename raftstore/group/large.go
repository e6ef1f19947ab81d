package group

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/internal/recycle"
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
	source bufferSource // nil unless memory is reused
}

// bufferSource is a Transport whose memory can be reused.
type bufferSource interface {
	// TakeBuffer hands over the memory of the request that is being stored, given its last entry. It may return nil.
	TakeBuffer(last *raft.Log) *recycle.Buffer
}

func newPayloads(o Options) *payloads {
	p := &payloads{log: o.Log}
	if o.ReuseEntries {
		p.source, _ = o.Transport.(bufferSource)
	}
	return p
}

// stored keeps entries that the log has just stored.
func (p *payloads) stored(entries []*raft.Log, leads bool) {
	switch {
	case leads && p.source != nil:
		p.recent.keepCopies(entries, recycle.Get)
	case leads:
		p.recent.keepCopies(entries, func(n int) ([]byte, *recycle.Buffer) { return make([]byte, n), nil })
	case p.source != nil && allCommands(entries): // Raft reads a configuration again after it has stored it
		buffer := p.source.TakeBuffer(entries[len(entries)-1])
		p.recent.keep(entries, buffer)
		buffer.Release()
	default:
		p.recent.keep(entries, nil)
	}
}

func allCommands(entries []*raft.Log) bool {
	return !slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
}

// whole returns an entry with its data, which must not be changed. The data is valid until held is released.
func (p *payloads) whole(e *raft.Log, held *recycle.Buffers) (*raft.Log, error) {
	if !isUnread(e) {
		return e, nil
	}
	if whole := p.recent.get(e.Index, e.Term, held); whole != nil {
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

// piece is a request whose entries have their data.
type piece struct {
	*raft.AppendEntriesRequest
	size    int             // of that data
	buffers recycle.Buffers // that hold it
}

// cut reads the data of as many entries of a request as are sent at once. rest is a request for those behind them, nil if there
// are none.
func (p *payloads) cut(a *raft.AppendEntriesRequest) (first piece, rest *raft.AppendEntriesRequest, err error) {
	first.AppendEntriesRequest = new(*a)
	first.Entries = make([]*raft.Log, 0, len(a.Entries))
	for i, head := range a.Entries {
		if first.size >= pieceBytes {
			before, two := a.Entries[i-1], *a
			// A follower takes what it has beyond these entries for committed too, if this index says so.
			first.LeaderCommitIndex = min(a.LeaderCommitIndex, before.Index)
			two.Entries, two.PrevLogEntry, two.PrevLogTerm = a.Entries[i:], before.Index, before.Term
			return first, &two, nil
		}
		e, err := p.whole(head, &first.buffers)
		if err != nil {
			return piece{}, nil, err
		}
		first.size += payloadBytes(e)
		first.Entries = append(first.Entries, e)
	}
	return first, nil, nil
}
