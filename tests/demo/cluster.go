package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// brokers is how many begin the cluster. Three copies of each partition outlast the loss of one.
const brokers = 3

// cluster is a demo on several brokers.
type cluster struct {
	*demo
	members launch.Cluster
	killed  int

	// guarded by demo.mu
	killedAt time.Time      // zero before
	lost     map[int32]bool // partitions that the killed broker led
	failover time.Duration  // until one of them took a record again
}

func newCluster(d *demo) *cluster {
	return &cluster{demo: d, members: launch.Cluster{Network: launch.LoopbackNetwork()}, killed: -1}
}

// launchBroker starts the broker with a number, anew or again. All but the first join it, or whoever is there.
func (c *cluster) launchBroker(ctx context.Context, n int) error {
	if err := c.members.Start(ctx, n); err != nil {
		return fmt.Errorf("%w\n%s", err, c.logTail())
	}
	fmt.Printf("   broker %d serves at %s\n", n+1, c.members.Brokers[n].URL)
	return nil
}

func (c *cluster) start(ctx context.Context) error {
	if err := c.openLog(); err != nil {
		return err
	}
	c.members.Options = launch.Options{Binary: c.binary, DataDir: c.dir, Log: c.log}
	for n := range brokers {
		if err := c.launchBroker(ctx, n); err != nil {
			return err
		}
	}
	c.broker = c.members.Brokers[0]
	for n := 1; n < brokers; n++ {
		c.others = append(c.others, c.members.Brokers[n].URL)
	}
	return nil
}

// kill ends the broker that leads the first partition, in the middle of the load. It stays away.
func (c *cluster) kill(ctx context.Context) error {
	t, err := c.broker.Client.Topic(ctx, topic)
	if err != nil {
		return err
	}
	leader := t.State[0].Leader
	if c.killed, err = strconv.Atoi(leader); err != nil {
		return err
	}
	c.killed--
	c.mu.Lock()
	acknowledged := len(c.outcomes)
	c.lost = map[int32]bool{}
	for _, p := range t.State {
		c.lost[p.Partition] = p.Leader == leader
	}
	c.killedAt = time.Now()
	c.mu.Unlock()
	err = c.members.Kill(c.killed)
	fmt.Printf("   SIGKILL for broker %s, which leads the first partition, with %d records acknowledged and more on their way\n", leader, acknowledged)
	return err
}

// reported looks for the first record that a partition takes again. The caller holds mu.
func (c *cluster) reported(r client.Report) {
	if c.failover == 0 && c.lost[r.Partition] && r.Offset >= 0 {
		c.failover = time.Since(c.killedAt)
	}
}

// grow starts the killed broker again and a fourth one, and takes another out.
func (c *cluster) grow(ctx context.Context) error {
	c.mu.Lock()
	fmt.Printf("   another broker took records for its partitions %v after the kill\n", c.failover.Round(time.Millisecond))
	c.mu.Unlock()
	for _, n := range []int{c.killed, brokers} {
		if err := c.launchBroker(ctx, n); err != nil {
			return err
		}
	}
	c.broker = c.members.Brokers[0]
	const drained = 1 // not the one that is asked
	began := time.Now()
	if _, err := c.broker.Client.DrainBroker(ctx, strconv.Itoa(drained+1), true); err != nil {
		return err
	}
	if err := c.awaitEmpty(ctx, drained); err != nil {
		return err
	}
	fmt.Printf("   the replicas of broker %d moved to the others in %v\n", drained+1, time.Since(began).Round(time.Millisecond))
	err := c.members.Stop(drained)
	return errors.Join(err, c.broker.Client.RemoveBroker(ctx, strconv.Itoa(drained+1)))
}

// awaitEmpty waits until a broker has no replicas.
func (c *cluster) awaitEmpty(ctx context.Context, n int) error {
	return launch.Poll(ctx, 100*time.Millisecond, func() (bool, error) {
		all, err := c.broker.Client.Brokers(ctx)
		return err == nil && all[n].Partitions == 0, err
	})
}

// end stops all brokers at the same time: none waits for another to take over.
func (c *cluster) end() error {
	err := c.members.StopAll()
	c.broker = nil
	return errors.Join(err, c.demo.end())
}
