package crash

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
	"github.com/wasmill/wasmill/tests/harness"
)

const (
	clusterRoundsVariable = "WASMILL_CLUSTER_ROUNDS"   // how many clusters there are, one after the other
	secondsVariable       = "WASMILL_CLUSTER_SECONDS"  // for how long the brokers of each fail
	brokersVariable       = "WASMILL_CLUSTER_BROKERS"  // how many there are at first; 0: three or five
	machinesVariable      = "WASMILL_CLUSTER_MACHINES" // 1: with machineFaults, which need a build of their own
)

// tally is what has happened in all rounds.
type tally struct {
	done                       map[string]int // faults and changes
	topics, sent, acknowledged int
}

func (a *tally) add(f *fleet) {
	for name, n := range f.done {
		a.done[name] += n
	}
	sent, acknowledged := f.history.Size()
	a.topics, a.sent, a.acknowledged = a.topics+len(f.created), a.sent+sent, a.acknowledged+acknowledged
}

// TestClusterFaults has the brokers of a cluster, their network, a disk and the tier store fail while producers, a pipeline
// and a derivation are at work, topics are made and change their replication factors, and brokers join, leave and lose
// their disks: what was acknowledged is there, once and in order, whoever is asked, and all replicas are the same.
func TestClusterFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	first := setting(t, seedVariable, rand.Uint64())
	all := tally{done: map[string]int{}}
	binary := ""
	if setting(t, machinesVariable, 0) == 1 {
		binary = harness.MachineBinary(t)
	}
	for seed := first; seed < first+setting(t, clusterRoundsVariable, 1); seed++ {
		t.Run(fmt.Sprintf("%s=%d", seedVariable, seed), func(t *testing.T) { failAndCheck(t, seed, binary, &all) })
	}
	t.Logf("%v, %d topics made, %d records sent, %d acknowledged", all.done, all.topics, all.sent, all.acknowledged)
}

// failAndCheck is a round of TestClusterFaults.
func failAndCheck(t *testing.T, seed uint64, machineBinary string, all *tally) {
	size := cmp.Or(setting(t, brokersVariable, 0), 3+seed%2*2)
	f := newTieredFleet(t, seed, int(size), machineBinary)
	if machineBinary != "" {
		f.faults = slices.Concat(f.faults, machineFaults, []fault{{"killed", 2, (*fleet).damage}})
	}
	seconds := setting(t, secondsVariable, 10)
	var log, topics *Operations
	f.load(5*time.Second, func() {
		f.store.writeThroughOutage()
		log, topics = f.observe(seed, func() {
			replaced := false // each round has a replacement and a copy; change may add more
			for end := time.Now().Add(time.Duration(seconds) * time.Second); time.Now().Before(end); {
				if !replaced && f.leaving < 0 && time.Until(end) < time.Duration(seconds)*time.Second*2/3 {
					f.replace(f.any(), seed/2%2 == 0)
					f.startCopy(f.any())
					replaced = true
				}
				f.wait(300 * time.Millisecond)
				f.fail()
				if f.rng.IntN(3) == 0 {
					f.change()
				}
			}
		})
	})
	all.add(f)
	sent, acknowledged := f.history.Size()
	if acknowledged == 0 {
		t.Error("nothing was acknowledged: the test tests nothing")
	}
	began := time.Now()
	f.store.endFaults()
	f.rest()
	t.Logf("%d brokers, %v, %d records sent, %d acknowledged: all replicas are there after %v", size, f.done, sent, acknowledged, time.Since(began))
	f.settle()
	f.checkHistories(log, topics)
	f.store.check()
	for _, i := range f.members() {
		f.broker, f.others = f.brokers[i], nil
		when := fmt.Sprintf("broker %d", i+1)
		f.verify(when)
		f.checkTopics(f.client(), when)
	}
	compareReplicas(t, f.end(), f.store.topics)
	t.Logf("everything is checked after %v", time.Since(began))
}

// end ends all brokers, and returns their data directories.
func (f *fleet) end() (data []string) {
	members := f.members()
	for _, i := range members {
		f.brokers[i].Signal(f.t, syscall.SIGTERM) // all at once: none waits for another to take over
	}
	for _, i := range members {
		f.brokers[i].Wait(f.t)
		data = append(data, f.brokers[i].Data)
	}
	return data
}

// compareReplicas compares what the logs of every partition hold: index, term, offsets and every byte of the records. Where
// an entry lies in the files depends on what was written at once. Each partition is to be in three of the data directories.
// Of tiered topics it compares the entries that both replicas still have.
func compareReplicas(t *testing.T, data []string, tiered map[string]bool) {
	t.Helper()
	replicas := map[string][]string{} // data directories by partition
	for _, root := range data {
		dirs, err := filepath.Glob(filepath.Join(root, "partitions", "*", "*"))
		if err != nil {
			t.Fatal(err)
		}
		for _, dir := range dirs {
			name, err := filepath.Rel(root, dir)
			if err != nil {
				t.Fatal(err)
			}
			replicas[name] = append(replicas[name], root)
		}
	}
	if len(replicas) < 4*partitions {
		t.Errorf("there are %d partitions", len(replicas))
	}
	for name, roots := range replicas {
		if len(roots) != 3 {
			t.Errorf("%s is in %v", name, roots)
		}
		first := commandsIn(t, filepath.Join(roots[0], name))
		topic, _, _ := strings.Cut(filepath.Base(filepath.Dir(name)), ".")
		for _, root := range roots[1:] {
			a, b := first, commandsIn(t, filepath.Join(root, name))
			if tiered[topic] {
				a, b = since(a, b), since(b, a)
			}
			if d := firstDifference(a, b); d != "" {
				t.Errorf("%s in %s is not that in %s: %s", name, root, roots[0], d)
			}
		}
	}
}

// command describes a log entry.
type command struct {
	index uint64
	text  string
}

// since returns the entries from the first index of another log on.
func since(entries, other []command) []command {
	return slices.DeleteFunc(slices.Clone(entries), func(c command) bool { return len(other) == 0 || c.index < other[0].index })
}

// commandsIn describes the entries of a partition's log up to the last that holds records, without their places in the files. What
// follows may be on one replica alone: leaders that take over while all brokers end claim the outputs of derivations.
func commandsIn(t *testing.T, dir string) (entries []command) {
	t.Helper()
	end := 0
	err := log.Dump(vfs.OS(), dir, func(f log.Frame) error {
		if f.Type == raft.LogCommand {
			text := fmt.Sprintf("index %d, term %d, offsets %d to %d, appended at %d, data with SHA-256 %x, extensions %x",
				f.Index, f.Term, f.BaseOffset, f.NextOffset, f.AppendedAt.UnixNano(), sha256.Sum256(f.Data), f.Extensions)
			entries = append(entries, command{f.Index, text})
		}
		if f.NextOffset > f.BaseOffset {
			end = len(entries)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return entries[:end]
}

// firstDifference describes where two lists differ; "" if they do not.
func firstDifference(a, b []command) string {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("entry %d is\n%.500s\nnot\n%.500s", i, b[i].text, a[i].text)
		}
	}
	if len(a) != len(b) {
		return fmt.Sprintf("it has %d entries, not %d", len(b), len(a))
	}
	return ""
}
