package derive

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// restingTask starts a derivation and returns when it has derived "k0" and saved its position.
func restingTask(t *testing.T) (m *Manager, source, derived *fakePartition) {
	t.Helper()
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	m, _ = manage(t, c)
	source, derived = c.at("source", 0), c.at("derived", 0)
	source.produce(t, recordtest.Values("k0")...)
	m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
	for next := int64(0); next < 1; {
		<-time.After(firstPause)
		next, _ = source.savedPosition(origin)
	}
	return m, source, derived
}

// TestNothingIsDerivedWithoutLeadership: a task whose broker does not lead the source any more derives nothing, and
// goes on when it leads it again, from where the other leader came.
func TestNothingIsDerivedWithoutLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, source, derived := restingTask(t)
		synctest.Wait()
		source.set(func() { source.noAnswer = errcode.New(errcode.NotLeaderOrFollower, "led elsewhere") })
		source.produce(t, recordtest.Values("k1")...)
		for failed := false; !failed; {
			<-time.After(firstPause)
			progress, err := m.Progress(7)
			failed = err == nil && progress[0].Err != "" || len(derived.values(t)) > 1
		}
		wantValues(t, "without leadership", derived.values(t), "k0")
		source.set(func() { source.positions[origin] = partition.OffsetPosition(origin, 2) })
		source.set(func() { source.noAnswer = nil })
		source.produce(t, recordtest.Values("k2")...)
		wantValues(t, "derived", derived.await(t, 2), "k0", "k2")
	})
}

// A task that has recovered reports no error, also when it has nothing to derive.
func TestIdleTaskForgetsItsError(t *testing.T) {
	for _, pause := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(map[string]int{"source": 1, "derived": 1})
			m, _ := manage(t, c)
			source, spec := c.at("source", 0), c.spec(1, metadata.StartEarliest, commands)
			spec.Paused = pause
			for _, fault := range []error{errcode.New(errcode.NotLeaderOrFollower, "led elsewhere"), nil} {
				source.set(func() { source.noAnswer = fault })
				m.Reconcile(t.Context(), []Spec{spec})
				<-time.After(2 * longestPause)
				if p, err := m.Progress(7); err != nil || (p[0].Err == "") != (fault == nil) {
					t.Errorf("paused %v, with the fault %v: %+v, %v", pause, fault, p, err)
				}
			}
		})
	}
}

// On a full disk, each attempt derives the same records again and then fails to save its position.
func TestFailingSaveIsOneProblemWithGrowingPauses(t *testing.T) {
	for _, attemptTakes := range []time.Duration{0, 2 * longestPause} {
		synctest.Test(t, func(t *testing.T) {
			m, source, derived := restingTask(t)
			synctest.Wait()
			var failures []time.Time
			source.set(func() {
				source.refuse = func() error {
					<-time.After(attemptTakes)
					source.set(func() { failures = append(failures, time.Now()) })
					return errcode.New(errcode.DiskFull, "full")
				}
			})
			source.produce(t, recordtest.Values("k1")...)
			<-time.After(5 * time.Minute)
			since := m.Accounts(7)[0].FailingSince
			for ; since.IsZero(); since = m.Accounts(7)[0].FailingSince { // an attempt is in progress
				<-time.After(firstPause)
			}
			source.set(func() {
				source.refuse = nil
				if since.Sub(failures[0]).Abs() > time.Second {
					t.Errorf("the failure began at %v, but the account says %v", failures[0], since)
				}
				if n := len(failures); failures[n-1].Sub(failures[n-2]) < attemptTakes+longestPause/2 {
					t.Errorf("the last of %d attempts failed at %v", n, failures[n-2:])
				}
			})
			<-time.After(attemptTakes + 2*longestPause)
			if next, _ := source.savedPosition(origin); next != 2 || !m.Accounts(7)[0].FailingSince.IsZero() {
				t.Errorf("after the recovery, the saved position is %d and the account is %+v", next, m.Accounts(7)[0])
			}
			wantValues(t, "derived", derived.values(t), "k0", "k1")
		})
	}
}

// TestOtherLeaderMeanwhile: leadership was lost and won again without the task's notice.
func TestOtherLeaderMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, source, derived := restingTask(t)
		synctest.Wait()
		source.set(func() { source.positions[origin] = partition.OffsetPosition(origin, 2) })
		source.produce(t, recordtest.Values("k1")...)
		source.produce(t, recordtest.Values("k2")...)
		wantValues(t, "derived", derived.await(t, 2), "k0", "k2")
	})
}

// TestSourceComesBack: the replica of the source was closed, as it moved to another broker, and there is a new one. The task
// goes on with that.
func TestSourceComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, source, derived := restingTask(t)
		synctest.Wait()
		back := newPartition("source/0")
		back.produce(t, recordtest.Values("k0", "k1")...)
		source.set(func() {
			back.positions[origin] = source.positions[origin]
			source.fail = errcode.New(errcode.ShuttingDown, "closed")
		})
		spec := derived.cluster.spec(1, metadata.StartEarliest, commands)
		spec.Sources[0].Source = back
		m.Reconcile(t.Context(), []Spec{spec})
		wantValues(t, "derived", derived.await(t, 2), "k0", "k1")
	})
}

// TestOtherLeadersPlan: a broker that has led the source meanwhile has saved another plan at the same place, and written
// a part of what follows. This task goes on by that plan, and not by its own or the one as of now.
func TestOtherLeadersPlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(map[string]int{"source": 1, "derived": 1})
		m, _ := manage(t, c)
		source := c.at("source", 0)
		m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
		if err := m.AwaitBegun(t.Context(), 7); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // unlike a real leader, the simulated one does not fence a segment that is under way
		c.grow("derived", 2)
		derived, err := c.Topic("derived")
		if err != nil {
			t.Fatal(err)
		}
		plan := transform.Plan{Version: 1, Sources: 1}.With(derived)
		source.set(func() {
			source.positions[origin] = partition.Position{Origin: origin, Kind: partition.PositionOffset, Plan: plan.Encode()}
		})
		// A record that three partitions would send elsewhere than two.
		var moving record.Record
		for n := 0; moving.Key == nil; n++ {
			if key := fmt.Append(nil, n); record.PartitionForKey(key, 2) == 1 && record.PartitionForKey(key, 3) != 1 {
				moving = record.Record{Timestamp: 1, Key: key, Value: []byte("k moving")}
			}
		}
		other := c.at("derived", 1)
		other.produce(t, moving)
		other.set(func() { other.positions[origin] = partition.OffsetPosition(origin, 1) })
		c.grow("derived", 3)
		source.produce(t, moving)
		for source.Bounds().HighWatermark == 0 || !rests(t, m) {
			<-time.After(firstPause)
		}
		wantValues(t, "derived/1", other.values(t), "k moving")
		wantValues(t, "derived/0", c.at("derived", 0).values(t))
		wantValues(t, "derived/2", c.at("derived", 2).values(t))
	})
}

// ledIn is the source as a broker has it that leads, or led, it in an epoch.
type ledIn struct {
	*fakePartition
	epoch uint64
}

func (l ledIn) Fence() (partition.Fence, error) {
	return partition.Fence{Origin: "leader/source", Epoch: l.epoch}, nil
}

// TestReplacedLeaderDerivesNothing: a broker hangs in the middle of a segment. Another one leads the source meanwhile, and
// derives the segment by another plan, which sends the record elsewhere. What the first one then writes is refused.
func TestReplacedLeaderDerivesNothing(t *testing.T) {
	c := newCluster(map[string]int{"source": 1, "derived": 1})
	source := c.at("source", 0)
	lead := func(epoch uint64) *Manager {
		m, _ := manage(t, c)
		spec := c.spec(1, metadata.StartEarliest, commands)
		spec.Sources[0].Source = ledIn{source, epoch}
		m.Reconcile(t.Context(), []Spec{spec})
		return m
	}
	first := lead(5)
	if err := first.AwaitBegun(t.Context(), 7); err != nil {
		t.Fatal(err)
	}
	hold := make(chan struct{})
	source.set(func() { source.hold = hold })
	var moving record.Record // to the second partition, if there are two
	for n := 0; moving.Key == nil; n++ {
		if key := fmt.Append(nil, n); record.PartitionForKey(key, 2) == 1 {
			moving = record.Record{Timestamp: 1, Key: key, Value: []byte("k moving")}
		}
	}
	source.produce(t, moving)
	<-source.held
	source.set(func() { source.hold = nil })
	c.grow("derived", 2)
	lead(6)
	wantValues(t, "derived/1", c.at("derived", 1).await(t, 1), "k moving")
	close(hold)
	for {
		if progress, err := first.Progress(7); err != nil || progress[0].Err != "" || progress[0].NextOffset == 1 {
			break
		}
	}
	wantValues(t, "derived/0", c.at("derived", 0).values(t))
	wantValues(t, "derived/1", c.at("derived", 1).values(t), "k moving")
}

// A follower, or a leader that has not resumed yet, must not report the whole source as lag.
func TestProgressBeforeResumingIsTheSavedPosition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(map[string]int{"source": 1, "derived": 1})
		m, _ := manage(t, c)
		source := c.at("source", 0)
		source.produce(t, recordtest.Values("k0", "k1", "k2")...)
		source.set(func() {
			source.positions[origin] = partition.OffsetPosition(origin, 2)
			source.noAnswer = errcode.New(errcode.NotLeaderOrFollower, "led elsewhere")
		})
		m.Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, commands)})
		synctest.Wait()
		if p, err := m.Progress(7); err != nil || p[0].NextOffset != 2 || p[0].Lag != 1 {
			t.Errorf("got %+v, %v; want the offset 2 and a lag of 1", p, err)
		}
	})
}
