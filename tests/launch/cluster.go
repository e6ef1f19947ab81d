package launch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// reservations keeps the sockets of LoopbackNetwork open.
var reservations sync.Map

// LoopbackNetwork returns the first three parts of a random loopback address. A server with a host of its own in that
// network finds its ports free when it restarts. A UDP socket reserves the network until the process ends.
func LoopbackNetwork() string {
	for {
		network := fmt.Sprintf("127.%d.%d", 1+rand.IntN(250), rand.IntN(250))
		socket, err := new(net.ListenConfig).ListenPacket(context.Background(), "udp", network+".1:8640")
		if !errors.Is(err, syscall.EADDRINUSE) { // the server reports any other error
			reservations.Store(network, socket)
			return network
		}
	}
}

// Cluster is a set of brokers, indexed from 0. Set the fields and call Grow. It is not safe for concurrent use, except
// for Address and DataDir.
type Cluster struct {
	// Options apply to every broker. DataDir is the parent of the data directories, and Address is ignored.
	Options Options
	Args    func(i int) []string // further flags of one broker; may be nil
	Network string               // from LoopbackNetwork; "" for a new port at each start
	Brokers []*Broker            // nil for a broker that Kill or Stop has ended
}

// Address is the HTTP address of a broker in Network, or "" without a network.
func (c *Cluster) Address(i int) string {
	if c.Network == "" {
		return ""
	}
	return fmt.Sprintf("%s.%d:8640", c.Network, i+1)
}

// DataDir is the data directory of a broker.
func (c *Cluster) DataDir(i int) string {
	return filepath.Join(c.Options.DataDir, fmt.Sprint("data-", i+1))
}

// Grow starts brokers one after the other, until the cluster has size of them.
func (c *Cluster) Grow(ctx context.Context, size int) error {
	for len(c.Brokers) < size {
		if err := c.Start(ctx, len(c.Brokers)); err != nil {
			return err
		}
	}
	return nil
}

// Start restarts a broker that has ended, or adds one if i is len(Brokers). The broker joins the first running broker.
func (c *Cluster) Start(ctx context.Context, i int) (err error) {
	if i == len(c.Brokers) {
		c.Brokers = append(c.Brokers, nil)
	}
	o := c.Options
	o.DataDir, o.Address, o.Args = c.DataDir(i), c.Address(i), slices.Clone(o.Args)
	if c.Args != nil {
		o.Args = append(o.Args, c.Args(i)...)
	}
	if seed := slices.IndexFunc(c.Brokers, func(b *Broker) bool { return b != nil }); seed >= 0 {
		o.Args = append(o.Args, "--join", c.Brokers[seed].Address())
	}
	c.Brokers[i], err = Start(ctx, o)
	return err
}

// Kill ends a broker with SIGKILL.
func (c *Cluster) Kill(i int) error {
	b := c.Brokers[i]
	c.Brokers[i] = nil
	return b.Kill()
}

// Stop shuts a broker down.
func (c *Cluster) Stop(i int) error {
	b := c.Brokers[i]
	c.Brokers[i] = nil
	return b.Stop()
}

// StopAll shuts all brokers down at the same time, so that none moves its work to another. Call it once, at the end.
func (c *Cluster) StopAll() error {
	errs := make([]error, len(c.Brokers))
	var wg sync.WaitGroup
	for i, b := range c.Brokers {
		if b != nil {
			wg.Go(func() { errs[i] = b.Stop() })
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

// AwaitReplicas waits until all brokers serve, and every partition has a leader and all its replicas in sync. A failed
// request ends the wait.
func (c *Cluster) AwaitReplicas(ctx context.Context, ask *client.Client) error {
	want := Health{Brokers: len(c.Brokers), InSync: true}
	return Poll(ctx, 50*time.Millisecond, func() (bool, error) {
		state, err := ask.Cluster(ctx)
		return err == nil && want.Check(state) == nil, err
	})
}

// Health is a required state of a cluster. Every broker must serve and every partition must have a leader. Each field
// that is set adds a requirement.
type Health struct {
	Brokers    int  // the number of brokers
	Partitions int  // the number of partitions of all topics
	InSync     bool // no leader reports an under-replicated partition
	CaughtUp   bool // no broker reports a replica that is catching up
	NoFailures bool // no broker reports a failing partition
	NoMoves    bool // no replica is moving
	NoLearners bool // no broker is a learner of the metadata group
}

// Check returns an error with the cluster's state unless it meets the requirements.
func (h Health) Check(c *client.Cluster) error {
	unhealthy := func(b client.Broker) bool {
		return b.State != "serving" || h.InSync && b.Behind > 0 || h.CaughtUp && b.CatchingUp > 0 ||
			h.NoFailures && b.Failing > 0 || h.NoLearners && b.Metadata == "learner"
	}
	wrongSize := h.Brokers > 0 && len(c.Brokers) != h.Brokers || h.Partitions > 0 && c.Partitions != h.Partitions
	if wrongSize || c.Leaderless > 0 || h.NoMoves && len(c.Moves) > 0 || slices.ContainsFunc(c.Brokers, unhealthy) {
		return fmt.Errorf("the cluster is %+v, want %+v", c, h)
	}
	return nil
}

// Poll calls done at once and then at each interval, until it returns true or an error, or ctx ends.
func Poll(ctx context.Context, interval time.Duration, done func() (bool, error)) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
