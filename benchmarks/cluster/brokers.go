//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/launch"
)

// brokers is how many there are. Each partition has a replica at every one.
const brokers = 3

// cluster is three brokers, each at an address that it keeps.
type cluster struct {
	binary, dir string
	args, env   []string     // further flags and variables of the brokers
	ids         [brokers]int // of the brokers in all
	network     string
	all         [brokers]*launch.Broker // nil for one that is away
}

func (c *cluster) start(ctx context.Context) error { return c.startSome(ctx, brokers) }

// startSome starts only the first brokers.
func (c *cluster) startSome(ctx context.Context, count int) error {
	c.network = fmt.Sprintf("127.%d.%d", 1+rand.IntN(250), rand.IntN(250))
	for n := range count {
		c.ids[n] = n + 1
		if err := c.launch(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) address(n int) string { return fmt.Sprintf("%s.%d:8640", c.network, n+1) }

func (c *cluster) data(n int) string { return filepath.Join(c.dir, "data-"+strconv.Itoa(n+1)) }

// launch starts a broker, anew or again.
func (c *cluster) launch(ctx context.Context, n int) (err error) {
	args := append([]string{"--log-level", "error", "--broker-id", strconv.Itoa(c.ids[n])}, c.args...)
	if n > 0 {
		args = append(args, "--join", c.address(0))
	}
	c.all[n], err = launch.Start(ctx, launch.Options{Binary: c.binary, DataDir: c.data(n), Address: c.address(n), Args: args, Env: c.env})
	return err
}

// end stops all brokers together, so that none moves its work to another, and removes their data.
func (c *cluster) end() error {
	errs := make([]error, brokers)
	var wg sync.WaitGroup
	for n, b := range c.all {
		if b != nil {
			wg.Go(func() { errs[n] = b.Stop() })
		}
	}
	wg.Wait()
	for n := range c.all {
		errs = append(errs, os.RemoveAll(c.data(n)))
	}
	return errors.Join(errs...)
}

// client knows all brokers, and asks the one with a number first.
func (c *cluster) client(first int) (*client.Client, error) {
	o := client.Options{Server: c.address(first)}
	for n := range c.all {
		if n != first {
			o.Others = append(o.Others, c.address(n))
		}
	}
	return client.New(o)
}

// awaitSound waits until every partition has a leader and all of its replicas.
func (c *cluster) awaitSound(ctx context.Context, ask *client.Client) error {
	return await(ctx, func() (bool, error) {
		now, err := ask.Cluster(ctx)
		if err != nil {
			return false, err
		}
		return now.Leaderless == 0 && len(now.Brokers) == brokers &&
			!slices.ContainsFunc(now.Brokers, func(b client.Broker) bool { return b.State != "serving" || b.Behind > 0 }), nil
	})
}

// await looks again and again whether something holds.
func await(ctx context.Context, holds func() (bool, error)) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		if ok, err := holds(); ok || err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
