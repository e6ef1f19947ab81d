//go:build unix

package main

import (
	"context"
	"errors"
	"os"
	"strconv"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// brokers is how many there are. Each partition has a replica at every one.
const brokers = 3

// cluster is three brokers, each at an address that it keeps.
type cluster struct {
	launch.Cluster
	ids [brokers]int // by index
}

// newCluster returns a cluster without brokers. o has their further flags and variables.
func newCluster(o launch.Options) *cluster {
	c := &cluster{Cluster: launch.Cluster{Options: o, Network: launch.LoopbackNetwork()}}
	for n := range c.ids {
		c.ids[n] = n + 1
	}
	c.Args = func(n int) []string { return []string{"--log-level", "error", "--broker-id", strconv.Itoa(c.ids[n])} }
	return c
}

// end stops all brokers and removes their data.
func (c *cluster) end() error {
	err := c.StopAll()
	for n := range brokers {
		err = errors.Join(err, os.RemoveAll(c.DataDir(n)))
	}
	return err
}

// client knows all brokers, and asks the one with a number first.
func (c *cluster) client(first int) (*client.Client, error) {
	o := client.Options{Server: c.Address(first)}
	for n := range brokers {
		if n != first {
			o.Others = append(o.Others, c.Address(n))
		}
	}
	return client.New(o)
}

// await looks again and again whether something holds.
func await(ctx context.Context, holds func() (bool, error)) error {
	return launch.Poll(ctx, 50*time.Millisecond, holds)
}
