package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// The services of a peer.Node that carry Raft's calls. Others use numbers below them.
const (
	serviceAppend = 240 + iota
	serviceHeartbeats
	serviceVote
	servicePreVote
	serviceTimeoutNow
	serviceSnapshot
	serviceSnapshotData
)

var errCutOff = errors.New("the message is truncated")

// reader reads numbers and names from a message. After the first error everything is zero.
type reader struct {
	rest []byte
	err  error
}

// take returns the next n bytes, which alias the message.
func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.rest, r.err = nil, errCutOff
	}
	if r.err != nil {
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) uint8() uint8 {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) uint16() uint16 {
	if b := r.take(2); b != nil {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

func (r *reader) uint32() uint32 {
	if b := r.take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (r *reader) uint64() uint64 {
	if b := r.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// bytes16 reads a length of 2 bytes and that many bytes.
func (r *reader) bytes16() []byte { return r.take(int(r.uint16())) }

// end is the first error, or that there is more than there should be.
func (r *reader) end() error {
	if r.err == nil && len(r.rest) > 0 {
		return fmt.Errorf("the message has %d bytes too many", len(r.rest))
	}
	return r.err
}

func appendBytes16(b, s []byte) []byte {
	return append(binary.LittleEndian.AppendUint16(b, uint16(len(s))), s...)
}

// header is who speaks in which version of Raft's protocol. Only the version is in the message: the rest is known of the
// connection, which nobody can make under another broker's id by mistake.
func header(protocol uint8, from raft.ServerID) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersion(protocol), ID: []byte(from), Addr: []byte(from)}
}

// flags are booleans in one byte.
func flags(values ...bool) (f uint8) {
	for i, v := range values {
		if v {
			f |= 1 << i
		}
	}
	return f
}

const (
	entryBytes = 8 + 8 + 1 + 8 + 4 + 4 // of an entry's header
	// noTime is the append time of an entry that has none.
	noTime = -1 << 63
)

// encodeAppend returns a call in parts: a header, and the bytes of the entries as they are.
func encodeAppend(group string, a *raft.AppendEntriesRequest) [][]byte {
	b := make([]byte, 0, 2+len(group)+1+4*8+4+entryBytes*len(a.Entries))
	b = appendBytes16(b, []byte(group))
	b = append(b, uint8(a.ProtocolVersion))
	for _, n := range []uint64{a.Term, a.PrevLogEntry, a.PrevLogTerm, a.LeaderCommitIndex} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(a.Entries)))
	parts := make([][]byte, 1, 1+2*len(a.Entries))
	for _, e := range a.Entries {
		at := int64(noTime)
		if !e.AppendedAt.IsZero() {
			at = e.AppendedAt.UnixNano()
		}
		b = binary.LittleEndian.AppendUint64(b, e.Index)
		b = binary.LittleEndian.AppendUint64(b, e.Term)
		b = append(b, uint8(e.Type))
		b = binary.LittleEndian.AppendUint64(b, uint64(at))
		b = binary.LittleEndian.AppendUint32(b, uint32(len(e.Extensions)))
		b = binary.LittleEndian.AppendUint32(b, uint32(len(e.Data)))
		if len(e.Extensions) > 0 {
			parts = append(parts, e.Extensions)
		}
		if len(e.Data) > 0 {
			parts = append(parts, e.Data)
		}
	}
	parts[0] = b
	return parts
}

// decodeAppend returns the call behind the group's name. The entries alias the message.
func decodeAppend(r *reader, from raft.ServerID) (*raft.AppendEntriesRequest, error) {
	a := &raft.AppendEntriesRequest{RPCHeader: header(r.uint8(), from)}
	a.Term, a.PrevLogEntry, a.PrevLogTerm, a.LeaderCommitIndex = r.uint64(), r.uint64(), r.uint64(), r.uint64()
	count := int(r.uint32())
	if count > len(r.rest)/entryBytes {
		return nil, errCutOff
	}
	if count == 0 {
		return a, r.end()
	}
	headers := reader{rest: r.take(count * entryBytes)}
	entries := make([]raft.Log, count)
	a.Entries = make([]*raft.Log, count)
	for i := range entries {
		e := &entries[i]
		e.Index, e.Term, e.Type = headers.uint64(), headers.uint64(), raft.LogType(headers.uint8())
		if at := int64(headers.uint64()); at != noTime {
			e.AppendedAt = time.Unix(0, at)
		}
		extensions, data := int(headers.uint32()), int(headers.uint32())
		if extensions > 0 {
			e.Extensions = r.take(extensions)
		}
		if data > 0 {
			e.Data = r.take(data)
		}
		if e.Type == raft.LogConfiguration && r.err == nil {
			r.err = checkConfiguration(e.Data)
		}
		a.Entries[i] = e
	}
	return a, r.end()
}

// checkConfiguration finds what raft would panic over.
func checkConfiguration(b []byte) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the configuration of a group cannot be read: %v", p)
		}
	}()
	raft.DecodeConfiguration(b)
	return nil
}

func encodeAppendAnswer(b []byte, a *raft.AppendEntriesResponse) []byte {
	b = binary.LittleEndian.AppendUint64(b, a.Term)
	b = binary.LittleEndian.AppendUint64(b, a.LastLog)
	return append(b, flags(a.Success, a.NoRetryBackoff))
}

func decodeAppendAnswer(r *reader, a *raft.AppendEntriesResponse) {
	a.Term, a.LastLog = r.uint64(), r.uint64()
	f := r.uint8()
	a.Success, a.NoRetryBackoff = f&1 != 0, f&2 != 0
}

// vote is a call for a vote, or for a pre-vote.
type vote struct {
	protocol                  uint8
	term, lastIndex, lastTerm uint64
	transfer                  bool
	name                      string // that the server checks against its configuration; it need not be the sender's, see group/votes.go
}

func (v vote) encode(group string) []byte {
	b := append(appendBytes16(nil, []byte(group)), v.protocol)
	for _, n := range []uint64{v.term, v.lastIndex, v.lastTerm} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return append(append(b, flags(v.transfer)), v.name...)
}

func (v vote) header(from raft.ServerID) raft.RPCHeader {
	h := header(v.protocol, from)
	h.ID = []byte(v.name)
	return h
}

func decodeVote(r *reader) (v vote, err error) {
	v.protocol, v.term, v.lastIndex, v.lastTerm = r.uint8(), r.uint64(), r.uint64(), r.uint64()
	v.transfer = r.uint8()&1 != 0
	v.name = string(r.take(len(r.rest)))
	return v, r.end()
}

// verdict answers a call that says yes or no under a term.
type verdict struct {
	term uint64
	yes  bool
}

func (v verdict) encode() []byte {
	return append(binary.LittleEndian.AppendUint64(nil, v.term), flags(v.yes))
}

func decodeVerdict(b []byte) (v verdict, err error) {
	r := reader{rest: b}
	v.term, v.yes = r.uint64(), r.uint8()&1 != 0
	return v, r.end()
}

// encodeSnapshot returns the call that begins a snapshot. Its data follow under the number of the stream.
func encodeSnapshot(group string, stream uint64, a *raft.InstallSnapshotRequest) []byte {
	b := binary.LittleEndian.AppendUint64(appendBytes16(nil, []byte(group)), stream)
	b = append(b, uint8(a.ProtocolVersion), uint8(a.SnapshotVersion))
	for _, n := range []uint64{a.Term, a.LastLogIndex, a.LastLogTerm, a.ConfigurationIndex, uint64(a.Size)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return append(b, a.Configuration...)
}

func decodeSnapshot(r *reader, from raft.ServerID) (stream uint64, a *raft.InstallSnapshotRequest, err error) {
	stream = r.uint64()
	a = &raft.InstallSnapshotRequest{RPCHeader: header(r.uint8(), from)}
	a.SnapshotVersion = raft.SnapshotVersion(r.uint8())
	a.Term, a.LastLogIndex, a.LastLogTerm, a.ConfigurationIndex = r.uint64(), r.uint64(), r.uint64(), r.uint64()
	a.Size = int64(r.uint64())
	a.Configuration = r.take(len(r.rest))
	switch {
	case r.err != nil:
		return 0, nil, r.err
	case a.Size < 0:
		return 0, nil, fmt.Errorf("a snapshot of %d bytes", a.Size)
	}
	return stream, a, checkConfiguration(a.Configuration)
}
