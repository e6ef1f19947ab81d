package setups

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/plugins"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/wasm/wasmtest"
)

// cluster is the brokers that several set-ups share. Each set-up also suffers the kills of the others.
type cluster struct {
	t           *testing.T
	url         string // of the first broker
	urls, kafka []string
	client      *client.Client
	registry    *sr.Client
	store       *harness.Store
	other       *cluster // the source of links and the destination of Kafka sinks
	// operated makes every second kill a move to another directory, and ends each set-up with a restore and each flow with a failback.
	operated bool

	mu sync.Mutex // held from a kill to the end of the restart
	*harness.Cluster
	killed []*harness.Broker
}

// startBrokers starts brokers that keep their addresses across restarts. It sets the options HTTP and Args.
func startBrokers(t *testing.T, size int, o harness.Options) *cluster {
	c := &cluster{t: t, store: harness.NewDirectoryStore(t)}
	o.Args = []string{"--maintain-every", "200ms", "--log-level", "debug", "--allow-outbound", "127.0.0.1"}
	c.Cluster = harness.StartCluster(t, size, c.store.Configure(o), harness.FixedPorts(t), func(i int, o *harness.Options) {
		c.kafka = append(c.kafka, peertest.FreeAddress(t))
		o.Args = append(o.Args, "--kafka", c.kafka[i])
	})
	urls := c.URLs()
	c.url, c.urls = urls[0], urls
	c.client = c.Brokers[0].ClientWith(t, client.Options{Others: urls[1:], Timeout: patience, MaxBackoff: 4 * retryEvery})
	var err error
	if c.registry, err = sr.NewClient(sr.URLs(urls...)); err != nil {
		t.Fatal(err)
	}
	return c
}

// startCluster starts brokers that have the modules, and another cluster.
func startCluster(t *testing.T, size int, o harness.Options) *cluster {
	other := startBrokers(t, 1, harness.Options{}) // first, so that it stops last
	c := startBrokers(t, size, o)
	c.other = other
	var uploads errgroup.Group
	for _, name := range modules {
		uploads.Go(func() error {
			wasm, err := plugins.Module(name)
			if err == nil {
				_, err = c.client.PutModule(t.Context(), name, wasm)
			}
			return err
		})
	}
	uploads.Go(func() error {
		_, err := c.client.PutModule(t.Context(), "mirror", wasmtest.Mirror(maxN))
		return err
	})
	if err := uploads.Wait(); err != nil {
		t.Fatal(err)
	}
	return c
}

// kill ends a broker with SIGKILL and starts it again.
func (c *cluster) kill(r *run, number int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	number %= len(c.Brokers)
	b := c.Brokers[number]
	b.Kill(c.t)
	if c.killed = append(c.killed, b); c.operated && len(c.killed)%2 == 1 {
		c.Brokers[number] = c.move(r, b)
	} else {
		c.Restart(c.t, number)
	}
}

// starts waits until all brokers run, and returns the number of restarts.
func (c *cluster) starts() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.killed)
}

// stop ends the brokers and searches what they leave behind. No log may have a secret, and no file one that the write
// pipeline redacts. Any other secret that is stored must be found, which proves that the search works.
func (c *cluster) stop(runs []*run) {
	for _, b := range c.Brokers {
		b.Signal(c.t, syscall.SIGTERM) // all at once, so that none waits for a successor
	}
	found := map[*run]string{}
	dirs := []string{c.store.Dir}
	for _, b := range c.Brokers {
		b.Wait(c.t)
		dirs = append(dirs, b.Data)
	}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			for _, r := range runs {
				if bytes.Contains(content, []byte(r.secret)) {
					found[r] = path
				}
			}
			return err
		})
		if err != nil {
			c.t.Fatal(err)
		}
	}
	for _, r := range runs {
		switch path := found[r]; {
		case r.source.redacted && path != "":
			r.reporter("the data directory")(checkSecret, "the secret is in %s", path)
		case !r.source.redacted && path == "" && len(slices.Concat(r.source.log...)) > 0:
			r.reporter("the data directory")(checkSecret, "the search misses the secret of a topic without a redaction")
		}
		for _, b := range slices.Concat(c.killed, c.Brokers) {
			for line := range strings.Lines(b.Log()) {
				if strings.Contains(line, r.secret) {
					r.reporter("the log")(checkSecret, "%s", line)
				}
			}
		}
	}
}
