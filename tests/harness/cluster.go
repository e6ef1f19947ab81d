//go:build unix

package harness

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// Cluster is launch.Cluster for tests. Its brokers come from Start, so the test stops them and inspects their logs.
// It is not safe for concurrent use.
type Cluster struct {
	Brokers []*Broker // in the order in which they joined
	Options Options   // of the brokers that Grow starts
	setups  []Setup
}

// Setup changes the options of the broker at index i, before its first start. It may append to Args.
type Setup func(i int, o *Options)

// StartCluster starts size brokers, one after the other.
func StartCluster(tb testing.TB, size int, o Options, setups ...Setup) *Cluster {
	tb.Helper()
	c := &Cluster{Options: o, setups: setups}
	c.Grow(tb, size)
	return c
}

// Grow starts brokers that join the first one, until the cluster has size of them.
func (c *Cluster) Grow(tb testing.TB, size int) {
	tb.Helper()
	for i := len(c.Brokers); i < size; i++ {
		o := c.Options
		o.Args = slices.Clone(o.Args)
		for _, setup := range c.setups {
			setup(i, &o)
		}
		if i > 0 {
			o.Args = append(o.Args, "--join", c.Brokers[0].URL)
		}
		c.Brokers = append(c.Brokers, Start(tb, o))
	}
}

// Kill ends a broker with SIGKILL. It stays in Brokers.
func (c *Cluster) Kill(tb testing.TB, i int) { tb.Helper(); c.Brokers[i].Kill(tb) }

// Restart starts a broker that has ended, with its options and data. The new process ends with tb.
func (c *Cluster) Restart(tb testing.TB, i int) { tb.Helper(); c.Brokers[i] = c.Brokers[i].Restart(tb) }

// URLs returns the URL of each broker.
func (c *Cluster) URLs() (urls []string) {
	for _, b := range c.Brokers {
		urls = append(urls, b.URL)
	}
	return urls
}

// BrokerIDs is a Setup that passes --broker-id i+1.
func BrokerIDs(i int, o *Options) { o.Args = append(o.Args, "--broker-id", fmt.Sprint(i+1)) }

// FixedHosts gives each broker a loopback host of its own, which it keeps across restarts.
func FixedHosts() Setup {
	layout := launch.Cluster{Network: launch.LoopbackNetwork()}
	return func(i int, o *Options) { o.HTTP = layout.Address(i) }
}

// FixedPorts gives each broker a reserved port of 127.0.0.1, which it keeps across restarts.
func FixedPorts(tb testing.TB) Setup {
	return func(_ int, o *Options) { o.HTTP = peertest.FreeAddress(tb) }
}

// Health is a required state of a cluster.
type Health = launch.Health

// AwaitReplicas waits until the cluster of a client has the required state. It retries failed requests.
func AwaitReplicas(tb testing.TB, patience time.Duration, c *client.Client, want Health) {
	tb.Helper()
	EventuallyEvery(tb, patience, 50*time.Millisecond, func(ctx context.Context) error {
		state, err := c.Cluster(ctx)
		if err != nil {
			return err
		}
		return want.Check(state)
	})
}
