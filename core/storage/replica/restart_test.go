package replica

import (
	"reflect"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/log"
)

// configurationInLog returns the servers of the last configuration entry.
func configurationInLog(l *log.Log) []raft.Server { return new(configurationScan).newest(l) }

// configurationScan finds the newest configuration of a log. It stops at the entry where its previous search began, because
// index and term determine all earlier entries.
type configurationScan struct {
	index, term uint64
	servers     []raft.Server
}

func (s *configurationScan) newest(l *log.Log) []raft.Server {
	var entry raft.Log
	var found configurationScan
	for index, _ := l.LastIndex(); index > 0 && l.GetLog(index, &entry) == nil; index-- {
		if found.index == 0 {
			found.index, found.term = index, entry.Term
		}
		if index == s.index && entry.Term == s.term {
			found.servers = s.servers
			break
		}
		if entry.Type == raft.LogConfiguration {
			found.servers = raft.DecodeConfiguration(entry.Data).Servers
			break
		}
	}
	*s = found
	return found.servers
}

func matchesLog(r *raft.Raft, l *log.Log) bool {
	return slices.Equal(r.GetConfiguration().Configuration().Servers, configurationInLog(l))
}

// startWithFullDisk starts three voters. The first one leads, and fails to append while full is set.
func startWithFullDisk(t *testing.T, full *atomic.Bool) (*members, *member) {
	ms := &members{t: t, network: replicatest.New("a", "b", "c"), timing: replicatest.Patient}
	a := ms.prepare("a")
	a.founders = ms.network.Founders("a")
	a.store = func(l *log.Log, entries []*raft.Log) error {
		if full.Load() {
			return errNoSpace
		}
		return l.StoreLogs(entries)
	}
	ms.add(a)
	ms.found("b")
	ms.found("c")
	ms.elect(a)
	ms.begin()
	return ms, a
}

func TestRefusedChangeIsNeverActive(t *testing.T) {
	for _, cause := range []string{"stale leadership", "stepping down", "full disk"} {
		t.Run(cause, func(t *testing.T) {
			var full atomic.Bool
			ms, a := startWithFullDisk(t, &full)
			ms.write(3)
			before, old := a.r.Members(), a.r.raft.Load()
			now := condition(a.r.condition.Load())
			a.r.reconfiguring.Store(uint64(now))
			switch cause {
			case "stale leadership":
				a.r.reconfiguring.Store(0)
			case "stepping down":
				a.r.ended.Store(uint64(now.leadership()))
			default:
				full.Store(true)
			}
			err := a.r.reconfigure("add d", now.leadership(), promotion, "d")
			if !errcode.Is(err, errcode.NotLeaderOrFollower) && !errcode.Is(err, errcode.DiskFull) {
				t.Fatalf("the refused change returned %v", err)
			}
			wait(t, "Raft restarts", func() bool {
				if got := a.r.Members(); !reflect.DeepEqual(got, before) {
					t.Fatalf("members are %v, want %v", got, before)
				}
				return a.r.raft.Load() != old
			})
			// The instance that was not reloaded is the broken variant.
			if matchesLog(old, a.log) {
				t.Error("Raft did not adopt the refused change: this test proves nothing")
			}
			if !matchesLog(a.r.raft.Load(), a.log) {
				t.Error("the configuration differs from the log after the restart")
			}
			full.Store(false)
			ms.elect(a)
			ms.write(3)
			ms.expectEqual(a, ms.all[1])
			if got := a.machine.text(); got != "begin,1,2,3,4,5,6" {
				t.Errorf("applied %q", got)
			}
		})
	}
}

func TestReplicaForgetsTruncatedEntries(t *testing.T) {
	var full atomic.Bool
	ms, a := startWithFullDisk(t, &full)
	ms.stop(a)
	const staleEnd = 40
	ms.diverge(a, staleEnd)
	b := ms.all[0]
	ms.elect(b)
	ms.write(3)
	full.Store(true)
	ms.startAgain(a)
	wait(t, "Raft reports the end of the truncated log", func() bool {
		last, err := a.log.LastIndex()
		return err == nil && last < staleEnd && a.r.raft.Load().LastIndex() == last
	})
	full.Store(false)
	ms.expectEqual(b, a)
}

func TestInstallationKeepsANewerConfiguration(t *testing.T) {
	ms := startMembers(t, "a", "b", "c")
	ms.write(60)
	leader, follower := ms.trim(), ms.follower()
	ms.join("d")
	ms.setMembers([]raft.ServerID{"a", "b", "c", "d"})
	ms.expectEqual(leader, follower)
	if err := ms.sendBase(leader, follower); err == nil {
		t.Error("a snapshot with an older configuration was installed")
	}
	ms.write(3)
	ms.expectEqual(leader, follower)
	if !matchesLog(follower.r.raft.Load(), follower.log) {
		t.Errorf("members are %v, the log has %v", follower.r.Members(), configurationInLog(follower.log))
	}
}

// TestRefusedChangesUnderForcedElections compares Raft's configuration with the log before every append, while a
// third of the membership changes fail in the leader's store.
func TestRefusedChangesUnderForcedElections(t *testing.T) {
	t.Parallel()
	for seed := *firstSchedule; seed < *firstSchedule+*schedules; seed++ {
		var changes atomic.Int64
		s := newSchedule(t, seed, log.FlushFsync, func(m *member) {
			var scanned configurationScan
			m.store = func(l *log.Log, entries []*raft.Log) error {
				r := m.replica.raft.Load()
				if r == nil || r.State() == raft.Shutdown {
					return l.StoreLogs(entries)
				}
				if !slices.Equal(r.GetConfiguration().Configuration().Servers, scanned.newest(l)) {
					t.Errorf("seed %d: %s uses %v, its log has %v",
						seed, m.id, r.GetConfiguration().Configuration(), configurationInLog(l))
				}
				if r.State() == raft.Leader && entries[0].Type == raft.LogConfiguration && changes.Add(1)%3 == 0 {
					return errNoSpace
				}
				return l.StoreLogs(entries)
			}
		})
		s.writeWhile(func() { s.run(40, func() string { return s.change() + ", " + s.forceElection() }) })
		s.compare()
		s.close()
	}
}
