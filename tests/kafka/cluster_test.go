//go:build linux

package kafka

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/wasmill/wasmill/tests/harness"
	"github.com/wasmill/wasmill/tests/launch"
)

// partitions is the size of every topic that the tests create.
const partitions = 3

// endpoint is a Wasmill or Apache Kafka cluster, as seen by Kafka clients.
type endpoint struct {
	servers string // the bootstrap addresses
	client  *kgo.Client
}

func connect(t *testing.T, servers ...string) endpoint {
	t.Helper()
	// Later versions of the offset requests identify topics by id.
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.MaxVersions(kversion.V4_0_0()), kgo.AlwaysRetryEOF())
	check(t, err)
	t.Cleanup(client.Close)
	return endpoint{strings.Join(servers, ","), client}
}

// cluster is a Wasmill cluster. The broker at index i has the id i+1.
type cluster struct {
	endpoint
	*harness.Cluster
	env []string // for the CLI
}

// loopbackHost returns an address of its own for a server, whose ports therefore stay free while it restarts.
func loopbackHost() string {
	return fmt.Sprintf("%s.%d", launch.LoopbackNetwork(), 1+rand.IntN(250))
}

func startCluster(t *testing.T, size int, security *harness.Security, flags ...string) *cluster {
	t.Helper()
	c := &cluster{}
	var servers []string
	c.Cluster = harness.StartCluster(t, size, harness.Options{Args: flags, Security: security}, harness.BrokerIDs, func(i int, o *harness.Options) {
		host := loopbackHost()
		servers = append(servers, host+":19092")
		o.HTTP, o.Args = host+":18640", append(o.Args, "--kafka", servers[i])
	})
	c.endpoint = connect(t, servers...)
	c.env = []string{"WASMILL_SERVER=" + strings.Join(c.URLs(), ",")}
	if security != nil {
		c.env = append(c.env, "WASMILL_TOKEN="+security.AdminToken, "WASMILL_CA="+security.CAFile)
	}
	return c
}

// wasmill runs a CLI command that must succeed and returns its output.
func (c *cluster) wasmill(t *testing.T, args ...string) string {
	t.Helper()
	result := harness.Run(t, c.env, args...)
	if result.Code != 0 {
		t.Fatalf("wasmill %q: %s", args, result.Stderr)
	}
	return result.Stdout
}

func (c *cluster) createTopics(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		c.wasmill(t, "topic", "create", name, "--partitions", strconv.Itoa(partitions),
			"--replication", strconv.Itoa(len(c.Brokers)))
	}
}

// awaitReplicas waits until every partition has a leader and all its replicas in sync.
func (c *cluster) awaitReplicas(t *testing.T) {
	t.Helper()
	eventually(t, func() error {
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), c.client)
		if err != nil {
			return err
		}
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) < len(c.Brokers) {
					return fmt.Errorf("%s-%d has leader %d and replicas %v in sync", *topic.Topic,
						p.Partition, p.Leader, p.ISR)
				}
			}
		}
		return nil
	})
}

// restart starts a killed broker. The test owns the new process, so t must not be a subtest.
func (c *cluster) restart(t *testing.T, i int) {
	t.Helper()
	c.Restart(t, i)
	c.awaitReplicas(t)
}

// kills is the number of brokers that a slow test kills in turn: one, or all with WASMILL_TEST_KAFKA_LONG=1.
func kills(c *cluster) int {
	if os.Getenv("WASMILL_TEST_KAFKA_LONG") != "" {
		return len(c.Brokers)
	}
	return 1
}

// position identifies a partition.
type position struct {
	topic     string
	partition int32
}

// committed returns the offsets of a group.
func (e endpoint) committed(ctx context.Context, group string) (map[position]int64, error) {
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group = group
	response, err := request.RequestWith(ctx, e.client)
	if err != nil {
		return nil, err
	}
	offsets := map[position]int64{}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			offsets[position{topic.Topic, p.Partition}] = p.Offset
		}
	}
	return offsets, kerr.ErrorForCode(response.ErrorCode)
}
