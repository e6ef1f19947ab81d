package group

import (
	"io"

	"github.com/hashicorp/raft"
)

// InstallSnapshot implements raft.Transport. It sends nothing to a follower that already has the snapshot's last entry:
// Raft moves back one entry for every refused append, so it can underestimate a follower whose disk was full.
//
// A snapshot includes the compacted part of the log, so it counts against the catch-up rate like any entry.
func (p *peers) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, request *raft.InstallSnapshotRequest,
	response *raft.InstallSnapshotResponse, data io.Reader) error {
	if p.outdated(request.Term) {
		return errNotLeading
	}
	probe := &raft.AppendEntriesRequest{
		RPCHeader: p.sender, Term: request.Term, PrevLogEntry: request.LastLogIndex, PrevLogTerm: request.LastLogTerm,
	}
	var probed raft.AppendEntriesResponse
	if err := p.Transport.AppendEntries(id, to, probe, &probed); err != nil {
		return err
	}
	if probed.Success {
		response.Term, response.Success = probed.Term, true
		return nil
	}
	if probed.LastLog == 0 && probed.Term <= request.Term {
		p.noteLostLog(id)
	}
	throttled := throttledReader{data, func(size int) error { return p.throttle(id, probed.LastLog, size) }}
	return p.Transport.InstallSnapshot(id, to, request, response, throttled)
}

// throttledReader reads at the catch-up rate.
type throttledReader struct {
	source io.Reader
	wait   func(size int) error
}

func (r throttledReader) Read(buffer []byte) (int, error) {
	n, err := r.source.Read(buffer)
	if waitErr := r.wait(n); waitErr != nil {
		return 0, waitErr
	}
	return n, err
}
