package lease

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// cluster is the metadata of a broker that can be cut off. The tests run on the fake clock of synctest.
type cluster struct {
	*Lease
	image      atomic.Pointer[metadata.Image]
	cut, alone atomic.Bool
	delay      atomic.Int64 // of a refresh
}

func start(t *testing.T) *cluster {
	c := &cluster{}
	c.image.Store(metadata.NewImage())
	c.create(t, "first")
	c.Lease = New(Source{Image: c.image.Load, Alone: c.alone.Load, Refresh: func(ctx context.Context) error {
		if c.cut.Load() {
			return errors.New("no leader")
		}
		select {
		case <-time.After(time.Duration(c.delay.Load())):
		case <-ctx.Done():
		}
		return ctx.Err()
	}})
	go c.Run(t.Context())
	synctest.Wait()
	return c
}

func (c *cluster) create(t *testing.T, topic string) {
	next, _, err := metadata.Apply(c.image.Load(), metadata.Entry{Command: metadata.CreateTopic{Name: topic, Partitions: 1}})
	if err != nil {
		t.Fatal(err)
	}
	c.image.Store(next)
}

// until returns a permit that the creation of a topic supersedes.
func (c *cluster) until(topic string) *Permit {
	return c.Permit("it", c.image.Load().Version(), func(i *metadata.Image) bool { return i.Topic(topic) == nil })
}

func want(t *testing.T, what string, err error, valid bool) {
	t.Helper()
	if valid && err != nil || !valid && !errcode.Is(err, errcode.NotLeaderOrFollower) {
		t.Fatalf("%s: %v", what, err)
	}
}

func TestLeaseExpiresAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		time.Sleep(time.Minute)
		want(t, "with a quorum", c.Check(), true)
		c.cut.Store(true)
		time.Sleep(Time)
		want(t, "without a quorum", c.Check(), false)
		time.Sleep(renewalPatience)
		began := time.Now()
		want(t, "long after", c.Await(t.Context()), false)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("a request waited %v for a lease that is long gone", waited)
		}
		c.cut.Store(false)
		time.Sleep(2 * renewEvery)
		want(t, "with a quorum again", c.Check(), true)
	})
}

func TestRequestsWaitForAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		c.cut.Store(true)
		time.AfterFunc(Time+time.Second, func() { c.cut.Store(false) })
		for range 100 {
			want(t, "during a failover", c.Await(t.Context()), true)
			time.Sleep(Time / 40)
		}
	})
}

// A slow refresh may miss a change that is committed meanwhile, so the grant counts from its start.
func TestGrantCountsFromTheStartOfItsRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		c.delay.Store(int64(Time / 2))
		time.Sleep(time.Minute + time.Millisecond)
		c.cut.Store(true)
		time.Sleep(Time)
		want(t, "Time after the last renewal started", c.Check(), false)
	})
}

func TestOutdatedPermitExpiresAlone(t *testing.T) {
	for _, alone := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := start(t)
			c.alone.Store(alone)
			outdated, other := c.until("change"), c.until("never")
			c.create(t, "change")
			want(t, "before the change is confirmed", outdated.Check(), true)
			time.Sleep(Time)
			want(t, "an outdated permit", outdated.Check(), false)
			want(t, "another permit", other.Check(), true)
			want(t, "the lease", c.Check(), true)
		})
	}
}

func TestStandaloneBrokerIsNeverFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(Source{Image: metadata.NewImage, Alone: func() bool { return true }}) // nothing renews it
		for range 3 {
			want(t, "standalone", l.Check(), true)
			time.Sleep(time.Hour)
		}
	})
}

func TestDrainWaitsForRequestsOfReplacedPermits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t)
		var s Slot
		s.Replace(c.until("change"))
		old, _ := s.Enter(t.Context())
		s.Replace(c.until("never"))
		if next, _ := s.Enter(t.Context()); next == nil || next == old {
			t.Fatal("a new request does not get the new permit")
		}
		time.AfterFunc(time.Second, old.Leave)
		began := time.Now()
		if err := s.Drain(t.Context()); err != nil || time.Since(began) < time.Second {
			t.Errorf("drained after %v: %v", time.Since(began), err)
		}
	})
}

func BenchmarkCheck(b *testing.B) {
	l := New(Source{Image: metadata.NewImage, Alone: func() bool { return true }})
	for b.Loop() {
		if err := l.Check(); err != nil {
			b.Fatal(err)
		}
	}
}
