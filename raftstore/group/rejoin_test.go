package group

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

type standings = map[raft.ServerID]Standing

// TestRejoinNeedsLeaderAndWitnesses: "x" may take part only when it has an upper bound of its predecessor's promises.
func TestRejoinNeedsLeaderAndWitnesses(t *testing.T) {
	leader := func(voters ...raft.ServerID) Standing {
		return Standing{Term: 5, LastTerm: 5, LastIndex: 2, Leads: true, Voters: voters}
	}
	three, five, follower := leader("a", "b", "x"), leader("a", "b", "c", "d", "x"), Standing{Term: 5}
	for name, tt := range map[string]struct {
		others standings
		want   bool
	}{
		"both others":                 {standings{"a": three, "b": follower}, true},
		"a leader that may be stale":  {standings{"a": three}, false},
		"a later term":                {standings{"a": three, "b": {Term: 6}}, false},
		"no leader":                   {standings{"a": follower, "b": follower}, false},
		"a learner is no witness":     {standings{"a": three, "learner": follower}, false},
		"three of five":               {standings{"a": five, "b": follower, "c": follower}, true},
		"two of five":                 {standings{"a": five, "b": follower}, false},
		"a leader that is alone":      {standings{"a": leader("a")}, true},
		"nobody has responded so far": {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			done, err := Rejoin(m.stable, tt.others)
			mustDo(t, err)
			if term, _ := CurrentTerm(m.stable); done != tt.want || (term == 5) != tt.want {
				t.Fatalf("rejoined: %v, in term %d", done, term)
			}
			for index := uint64(1); done && index <= 2; index++ {
				if MayVote(m.stable, m.log, m.snapshots) {
					t.Errorf("it votes without entry %d", index)
				}
				mustDo(t, m.log.StoreLog(&raft.Log{Index: index, Term: 5}))
			}
			if !MayVote(m.stable, m.log, m.snapshots) {
				t.Error("it does not vote with the whole log")
			}
		})
	}
}

// TestHalfCopiedLogDoesNotStand: an early configuration may name the server's id as the only voter.
func TestHalfCopiedLogDoesNotStand(t *testing.T) {
	for name, begin := range map[string]func(s raft.StableStore) error{
		"a new server": func(s raft.StableStore) error { return s.SetUint64([]byte(currentTermKey), 5) },
		"one of a pair": func(s raft.StableStore) error {
			_, err := RejoinPair(s, "x", Standing{Term: 5, LastTerm: 5, LastIndex: 2, Voters: []raft.ServerID{"a", "x"}})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			joiner := joinerStable{m.stable, name == "a new server", []byte("x"), m.log, m.snapshots}
			s := raftStable{joiner, &guard{}, &withhold{}, joiner.refusesCandidacy}
			vote := func(id string) error { return s.Set([]byte(voteCandidateKey), []byte(id)) }
			mustDo(t, begin(s))
			mustDo(t, m.log.StoreLog(&raft.Log{Index: 1, Term: 1}))
			if err := vote("x"); !errors.Is(err, errWithheld) || MayVote(m.stable, m.log, m.snapshots) {
				t.Errorf("it counts as complete: %v", err)
			}
			mustDo(t, vote("a"))
			mustDo(t, m.log.StoreLog(&raft.Log{Index: 2, Term: 5}))
			mustDo(t, vote("x"))
		})
	}
}

func TestPaceWaitsForSlowElectionsOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pace
		write := func(d time.Duration) { mustDo(t, p.timeWrite(func() error { <-time.After(d); return nil })) }
		if write(time.Millisecond); p.electing() {
			t.Error("a fast disk delays the next candidacy")
		}
		write(time.Second)
		if <-time.After(2 * time.Second); !p.electing() {
			t.Error("a candidacy ends before a voter with an equally slow disk can respond")
		}
		if <-time.After(2 * time.Second); p.electing() {
			t.Error("a lost election is never repeated")
		}
	})
}

// slowStable takes a while for each write.
type slowStable struct{ raft.StableStore }

func (s slowStable) Set(key, val []byte) error {
	<-time.After(100 * time.Millisecond)
	return s.StableStore.Set(key, val)
}

func (s slowStable) SetUint64(key []byte, val uint64) error {
	<-time.After(100 * time.Millisecond)
	return s.StableStore.SetUint64(key, val)
}

func TestElectionTimeoutFollowsTheDisk(t *testing.T) {
	o := newMember(t).options(&tally{})
	o.Stable, o.Timing = slowStable{o.Stable}, Timing{Heartbeat: 300 * time.Millisecond, Election: 300 * time.Millisecond, Lease: 300 * time.Millisecond}
	if timeout := startLeader(t, o).Raft().ReloadableConfig().ElectionTimeout; timeout < 400*time.Millisecond {
		t.Errorf("four writes do not fit into %v", timeout)
	}
}
