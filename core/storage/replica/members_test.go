package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
	"unicode"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/group"
)

// setMembers has whoever leads change the group's servers until they are as wanted, as the owners of the replicas do.
func (ms *members) setMembers(voters []raft.ServerID, learners ...raft.ServerID) {
	ms.t.Helper()
	wait(ms.t, fmt.Sprint("the group is ", voters), func() bool {
		err := ms.leader().r.SetMembers(ms.t.Context(), voters, learners...)
		if err != nil && !errcode.From(err).Retriable() {
			ms.t.Fatal(err)
		}
		return err == nil
	})
}

// join starts a member without history, which the others may add.
func (ms *members) join(id raft.ServerID) *member {
	ms.t.Helper()
	m := ms.prepare(id)
	m.join = true
	ms.add(m)
	return m
}

// TestGroupMoves from one server to three others, which get every record, while it is written to.
func TestGroupMoves(t *testing.T) {
	ms := &members{t: t, network: replicatest.New("a"), segment: segmentBytes, timing: replicatest.Patient}
	a := ms.found("a")
	ms.write(30)
	ms.trim()
	if err := a.r.TransferLeadership(t.Context(), ""); !errors.Is(err, ErrAlone) {
		t.Errorf("there is nobody to lead: %v", err)
	}
	b, c, d := ms.join("b"), ms.join("c"), ms.join("d")
	ms.setMembers([]raft.ServerID{"b", "c", "d"})
	leader := ms.leader()
	if leader == a {
		t.Fatal("a still leads")
	}
	ms.write(5)
	for _, m := range []*member{b, c, d} {
		ms.expectEqual(leader, m)
	}
	want := []Member{{"b", true}, {"c", true}, {"d", true}}
	if got := leader.r.Members(); !slices.Equal(got, want) {
		t.Errorf("the members are %v", got)
	}
	ms.stop(a)
	ms.setMembers([]raft.ServerID{"c"}, "b")
	if got := ms.leader().r.Members(); ms.leader() != c || !slices.Equal(got, []Member{{"b", false}, {"c", true}}) {
		t.Errorf("the members are %v", got)
	}
	ms.setMembers([]raft.ServerID{"c"})
	if c.r.raft.Load() != nil {
		t.Error("Raft runs in a group of one")
	}
	ms.write(1)
}

// unpipelined lets a leader see its followers' progress, which the pipelines of the in-memory transport do not report.
type unpipelined struct{ group.Transport }

func (unpipelined) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// A group with four voters, of which one is absent, would stop if the new one were lost.
func TestAbsentVoterRetiresBeforeThePromotion(t *testing.T) {
	for cut, want := range map[raft.ServerID][]int{"": {3, 4, 3}, "c": {3, 2, 3}} {
		simulate(t, func(t *testing.T) {
			ms := &members{t: t, network: replicatest.New("a", "b", "c"), segment: segmentBytes, timing: replicatest.Patient}
			a := ms.prepare("a")
			a.founders, a.connect = ms.network.Founders("a"), func(name string) group.Transport {
				return unpipelined{ms.network.Transport("a")(name)}
			}
			ms.add(a)
			ms.found("b")
			ms.found("c")
			ms.elect(a)
			if ms.begin(); cut != "" {
				ms.network.Cut(cut)
			}
			ms.write(1)
			<-time.After(2 * absentAfter)
			ms.join("d")
			ms.setMembers([]raft.ServerID{"a", "b", "d"})
			var counts []int
			for index, entry := uint64(1), new(raft.Log); a.log.GetLog(index, entry) == nil; index++ {
				if entry.Type == raft.LogConfiguration {
					servers := raft.DecodeConfiguration(entry.Data).Servers
					counts = append(counts, len(slices.DeleteFunc(servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter })))
				}
			}
			if counts = slices.Compact(counts); !slices.Equal(counts, want) {
				t.Errorf("with %q cut off, the numbers of voters were %v", cut, counts)
			}
		})
	}
}

func TestOnlyADispensableVoterRetiresFirst(t *testing.T) {
	// Each letter is a voter beside the leader a. A capital one lags.
	for _, c := range []struct{ followers, wanted, absent string }{
		{"bC", "abd", "c"}, {"bcDE", "abcfg", "e"}, {"bc", "abd", ""}, {"Bc", "abd", ""}, {"BC", "abd", ""},
		{"B", "ac", ""}, {"bcD", "abce", ""}, {"bC", "abdef", ""},
	} {
		var followers []group.Follower
		for _, id := range c.followers {
			f := group.Follower{ID: raft.ServerID(unicode.ToLower(id)), Voter: true}
			if unicode.IsUpper(id) {
				f.Behind = time.Second
			}
			followers = append(followers, f)
		}
		var w wanted
		for _, id := range c.wanted {
			w.voters = append(w.voters, raft.ServerID(id))
		}
		if got := w.absent(followers); string(got) != c.absent {
			t.Errorf("%+v: %q retires", c, got)
		}
	}
}

// TestTransferLeadership to the server that is named, and to no other.
func TestTransferLeadership(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(3)
	for _, to := range []raft.ServerID{"c", "b", "a"} {
		if err := ms.leader().r.TransferLeadership(t.Context(), to); err != nil {
			t.Fatal(err)
		}
		if leader := ms.leader(); leader.id != to {
			t.Errorf("%s leads, and not %s", leader.id, to)
		}
	}
	a := ms.leader()
	if err := a.r.TransferLeadership(t.Context(), "x"); !errcode.Is(err, errcode.InvalidRequest) {
		t.Errorf("to nobody: %v", err)
	}
	ms.network.Cut("b")
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if err := a.r.TransferLeadership(ctx, "b"); !errors.Is(err, context.Canceled) {
		t.Errorf("to one that does not answer: %v", err)
	}
	ms.write(1) // nothing was refused for it
	if ms.leader() != a {
		t.Error("another one leads")
	}
	ms.network.Heal("b")
}

// TestStepsOfAChange: from any servers to any others each step changes one server and keeps enough voters, whoever
// leads, and the steps end.
func TestStepsOfAChange(t *testing.T) {
	sets := func(n int) (all [][]raft.ServerID) {
		for bits := range 1 << n {
			var set []raft.ServerID
			for i := range n {
				if bits>>i&1 == 1 {
					set = append(set, raft.ServerID(rune('a'+i)))
				}
			}
			all = append(all, set)
		}
		return all
	}
	for _, from := range sets(5) {
		for _, to := range sets(5) {
			if len(from) == 0 || len(to) == 0 {
				continue
			}
			w := wanted{voters: to, learners: []raft.ServerID{"l"}}
			if err := w.walk(from); err != nil {
				t.Errorf("from %s to %s: %v", from, to, err)
			}
		}
	}
}

// walk makes every step from a group of voters, as Raft would, and returns what is wrong with one.
func (w wanted) walk(voters []raft.ServerID) error {
	var servers []raft.Server
	for _, id := range voters {
		servers = append(servers, raft.Server{ID: id})
	}
	leader := voters[len(voters)-1]
	for range 30 {
		what, id := w.next(servers, leader)
		if what == retirement {
			id = w.leaving(servers, leader)[0]
			what = w.retire(id)
		}
		at := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == id })
		switch what {
		case nothing:
			if len(w.learning(servers)) > 0 || len(servers) != len(w.voters)+len(w.learners) || !slices.Contains(w.voters, leader) {
				return fmt.Errorf("it ends with %v, led by %s", servers, leader)
			}
			return nil
		case addition:
			servers = append(servers, raft.Server{ID: id, Suffrage: raft.Nonvoter})
		case promotion:
			id = w.learning(servers)[0]
			servers[slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == id })].Suffrage = raft.Voter
		case demotion:
			servers[at].Suffrage = raft.Nonvoter
		case removal:
			servers = slices.Delete(servers, at, at+1)
		case handover:
			leader = w.voters[0]
		}
		now := 0
		for _, s := range servers {
			if s.Suffrage == raft.Voter {
				now++
			}
		}
		if now < min(len(voters), len(w.voters)) || now > max(len(voters), len(w.voters)+1) {
			return fmt.Errorf("%d voters after the %s of %s", now, what, id)
		}
		if !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == leader && s.Suffrage == raft.Voter }) {
			return fmt.Errorf("the leader does not vote after the %s of %s", what, id)
		}
	}
	return errors.New("it does not end")
}

// TestAppliedEntriesAreNotReplaced: a replica that has applied what the others have lost stops, and does not go on with
// another state than theirs.
func TestAppliedEntriesAreNotReplaced(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(3)
	f := ms.follower()
	ms.expectEqual(ms.leader(), f)
	if err := (storeGate{Log: f.log, r: f.r}).DeleteRange(f.r.applied.Load(), f.r.applied.Load()); !errors.Is(err, errLostByOthers) {
		t.Errorf("got %v", err)
	}
	wantCode(t, f.r.Failure(), errcode.StorageFailed)
}
