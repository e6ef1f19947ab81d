package crash

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// fault is a way in which brokers, or what is between them, can fail. Those of brokers are over when happen returns, those
// of the network and of the disk later: meanwhile others happen.
type fault struct {
	name   string
	often  int // in relation to the others
	happen func(f *fleet, broker int)
}

var faults = []fault{
	{"killed", 4, (*fleet).kill},
	{"killed while it starts", 2, (*fleet).killStarting},
	{"torn tails", 2, (*fleet).tear},
	{"stopped", 1, (*fleet).stop},
	{"paused", 2, (*fleet).pause},
	{"all killed", 1, (*fleet).killAll},
	{"cut off", 2, disturbed(func(n *peertest.Network, id, _ raft.ServerID) { n.Isolate(id, peertest.Fault{Broken: true}) })},
	{"silent", 1, disturbed(func(n *peertest.Network, id, _ raft.ServerID) {
		n.Isolate(id, peertest.Fault{HoldCalls: true, HoldAnswers: true})
	})},
	{"reached by nobody", 1, disturbed(func(n *peertest.Network, id, _ raft.ServerID) { n.Set("", id, peertest.Fault{Broken: true}) })},
	{"answers held", 1, disturbed(func(n *peertest.Network, id, _ raft.ServerID) { n.Set("", id, peertest.Fault{HoldAnswers: true}) })},
	{"cut off from one", 1, disturbed(func(n *peertest.Network, id, other raft.ServerID) {
		n.Set(id, other, peertest.Fault{Broken: true})
		n.Set(other, id, peertest.Fault{Broken: true})
	})},
	{"slow", 1, disturbed(func(n *peertest.Network, id, _ raft.ServerID) {
		n.Isolate(id, peertest.Fault{Delay: 100 * time.Millisecond})
	})},
	{"connections lost", 1, disturbed(func(n *peertest.Network, _, _ raft.ServerID) { n.Cut() })},
}

// machineFaults are for brokers from harness.MachineBinary. Each lasts until the next of its kind, through other faults.
var machineFaults = []fault{
	{"clock stepped", 3, func(f *fleet, broker int) {
		steps := []time.Duration{0, time.Minute, -time.Minute, 3 * time.Hour, -3 * time.Hour, 30 * 24 * time.Hour, -30 * 24 * time.Hour}
		f.machines[broker].SkewClock(steps[f.rng.IntN(len(steps))])
	}},
	{"slow disk", 2, func(f *fleet, broker int) {
		for _, m := range f.machines {
			m.DelaySyncs(0)
		}
		f.machines[broker].DelaySyncs(f.some(100 * time.Millisecond))
	}},
}

// fail has one of the faults happen to some broker.
func (f *fleet) fail() {
	if f.store != nil {
		f.store.repairIfDue()
	}
	all := 0
	for _, kind := range f.faults {
		all += kind.often
	}
	n := f.rng.IntN(all)
	for _, kind := range f.faults {
		if n -= kind.often; n < 0 {
			f.done[kind.name]++
			kind.happen(f, f.any())
			return
		}
	}
}

func (f *fleet) kill(broker int) {
	f.brokers[broker].Kill(f.t)
	f.create()
	f.wait(500 * time.Millisecond)
	f.brokers[broker] = f.brokers[broker].Restart(f.t)
}

func (f *fleet) killStarting(broker int) {
	f.brokers[broker].Kill(f.t)
	for range 1 + f.rng.IntN(3) {
		f.brokers[broker] = f.brokers[broker].Relaunch(f.t)
		f.wait(300 * time.Millisecond)
		f.brokers[broker].Kill(f.t)
	}
	f.brokers[broker] = f.brokers[broker].Restart(f.t)
}

// tear kills a broker and leaves half of a write behind the last entry of its logs.
func (f *fleet) tear(broker int) {
	f.brokers[broker].Kill(f.t)
	dirs, err := filepath.Glob(filepath.Join(f.brokers[broker].Data, "partitions", "*", "*"))
	for _, dir := range dirs {
		err = errors.Join(err, tearLog(dir))
	}
	if err != nil {
		f.t.Error(err)
	}
	f.brokers[broker] = f.brokers[broker].Restart(f.t)
}

func tearLog(dir string) error {
	var last log.Frame
	if log.Dump(vfs.OS(), dir, func(f log.Frame) error { last = f; return nil }) != nil || last.Size == 0 {
		return nil //nolint:nilerr // the replica was being made or deleted
	}
	if files, err := filepath.Glob(filepath.Join(dir, "*.seg")); err != nil || last.File != slices.Max(files) {
		return err // the segment was sealed by age, so no write can have followed in it
	}
	segment, err := os.ReadFile(last.File)
	if err != nil {
		return err
	}
	copy(segment[last.Pos+last.Size:], segment[last.Pos:last.Pos+last.Size/2])
	return os.WriteFile(last.File, segment, 0o600)
}

// damage kills a broker and changes a byte of the first record in its replica of the shared topic, which is then rebuilt amid the
// other faults. That happens once: two damaged replicas of three need an operator, and so does a damaged one beside a lost one.
func (f *fleet) damage(broker int) {
	f.brokers[broker].Kill(f.t)
	dirs, err := filepath.Glob(filepath.Join(f.brokers[broker].Data, "partitions", shared+".*", "0"))
	if len(dirs) > 0 && !f.damaged.Load() && !f.diskLost {
		var damaged bool
		if damaged, err = damageLog(dirs[0]); damaged {
			f.damaged.Store(true)
			f.done["damaged replicas"]++
		}
	}
	if err != nil {
		f.t.Error(err)
	}
	f.brokers[broker] = f.brokers[broker].Restart(f.t)
}

func damageLog(dir string) (damaged bool, err error) {
	var frames []log.Frame
	err = log.Dump(vfs.OS(), dir, func(f log.Frame) error {
		if f.NextOffset > f.BaseOffset {
			frames = append(frames, f)
		}
		return nil
	})
	if err != nil || len(frames) < 20 { // damage in the last write cannot be told from a torn tail
		return false, nil //nolint:nilerr // the replica was being made or deleted
	}
	segment, err := os.ReadFile(frames[0].File)
	if err != nil {
		return false, err
	}
	segment[frames[0].Pos+frames[0].Size*3/4]++
	return true, os.WriteFile(frames[0].File, segment, 0o600)
}

func (f *fleet) stop(broker int) {
	f.brokers[broker].Stop(f.t)
	f.brokers[broker] = f.brokers[broker].Restart(f.t)
}

func (f *fleet) pause(broker int) {
	f.brokers[broker].Pause(f.t)
	f.wait(3 * time.Second)
	f.brokers[broker].Resume(f.t)
}

// fillDisk has the broker that has a disk of its own find no space for a while. It must recover without a restart.
func (f *fleet) fillDisk(int) {
	f.disk.fill()
	f.wait(4 * time.Second)
	f.create()
	f.wait(4 * time.Second)
	f.disk.free()
}

func (f *fleet) killAll(int) {
	members := f.members()
	for _, i := range members {
		f.brokers[i].Kill(f.t)
	}
	for _, i := range members {
		f.brokers[i] = f.brokers[i].Relaunch(f.t)
	}
	for _, i := range members {
		f.brokers[i].WaitReady(f.t)
	}
}

// disturbed makes something be wrong between a broker, some other one, and all others, for a while.
func disturbed(how func(n *peertest.Network, id, other raft.ServerID)) func(*fleet, int) {
	return func(f *fleet, broker int) {
		f.heal()
		how(f.network, raft.ServerID(f.ids[broker]), raft.ServerID(f.ids[f.any()]))
		f.healing = time.AfterFunc(f.some(4*time.Second), f.network.Heal)
	}
}

// heal ends what is wrong between brokers.
func (f *fleet) heal() {
	if f.healing != nil {
		f.healing.Stop()
	}
	f.network.Heal()
}
