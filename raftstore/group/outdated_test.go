package group

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// The requests are those of a replication goroutine that outlives its term and reads the next leader's data.
func TestDeposedLeaderSendsNothingOfALaterTerm(t *testing.T) {
	for name, send := range map[string]func(*peers, raft.ServerID, *raft.AppendEntriesRequest) error{
		"request": func(p *peers, to raft.ServerID, args *raft.AppendEntriesRequest) error {
			return p.AppendEntries(to, raft.ServerAddress(to), args, new(raft.AppendEntriesResponse))
		},
		"pipeline": func(p *peers, to raft.ServerID, args *raft.AppendEntriesRequest) error {
			pipeline, err := p.AppendEntriesPipeline(to, raft.ServerAddress(to))
			if err == nil {
				_, err = pipeline.AppendEntries(args, new(raft.AppendEntriesResponse))
				synctest.Wait()
				err = errors.Join(err, pipeline.Close())
			}
			return err
		},
		"snapshot": func(p *peers, to raft.ServerID, args *raft.AppendEntriesRequest) error {
			return p.InstallSnapshot(to, raft.ServerAddress(to), &raft.InstallSnapshotRequest{
				RPCHeader: p.sender, SnapshotVersion: raft.SnapshotVersionMax, Term: args.Term,
				LastLogIndex: args.Entries[0].Index, LastLogTerm: args.Entries[0].Term,
				Configuration: raft.EncodeConfiguration(p.raft.Load().GetConfiguration().Configuration()),
			}, new(raft.InstallSnapshotResponse), strings.NewReader(""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := slowLog{syncs: make(chan error)}
				close(log.syncs)
				leader, follower := startMajority(t, log, true)
				term, last := leader.raft.CurrentTerm(), leader.raft.LastIndex()

				successor := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("c"), Addr: []byte("c")}
				id := raft.ServerID(leader.peers.sender.ID)
				heartbeat := &raft.AppendEntriesRequest{RPCHeader: successor, Term: term + 1}
				if err := follower.peers.Transport.AppendEntries(id, raft.ServerAddress(id), heartbeat, new(raft.AppendEntriesResponse)); err != nil {
					t.Fatal(err)
				}

				err := send(leader.peers, raft.ServerID(follower.peers.sender.ID), &raft.AppendEntriesRequest{
					RPCHeader: leader.peers.sender, Term: term, PrevLogEntry: last, PrevLogTerm: term,
					Entries: []*raft.Log{{Index: last + 1, Term: term + 1, Type: raft.LogNoop}},
				})
				synctest.Wait()
				if !errors.Is(err, errNotLeading) || follower.raft.LastIndex() != last {
					t.Errorf("error %v; in term %d, the follower has %d entries, want %d",
						err, follower.raft.CurrentTerm(), follower.raft.LastIndex(), last)
				}
			})
		})
	}
}
