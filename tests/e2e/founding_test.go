package e2e

import (
	"net/http"
	"strings"
	"testing"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

const waitsToFound = "waiting for more brokers before creating a cluster"

// wantStatus checks the status of a GET request to a broker that need not be ready.
func wantStatus(t *testing.T, address, path string, want int) {
	t.Helper()
	if got, _, err := getAs(t, nil, "", "http://"+address+path); got.Status != want {
		t.Errorf("%s: status %d, want %d; %v", path, got.Status, want, err)
	}
}

// TestFirstBrokerFoundsNoSecondCluster starts a cluster one broker at a time. After an outage the first two brokers
// return with empty disks, before the third.
func TestFirstBrokerFoundsNoSecondCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	addresses := loopbackAddresses(3)
	options := func(i int) harness.Options {
		return harness.Options{HTTP: addresses[i], Args: []string{"--join", strings.Join(addresses, ",")}}
	}
	var brokers []*harness.Broker
	for i := range addresses {
		brokers = append(brokers, harness.Start(t, options(i)))
	}
	orders := must(brokers[0].Client(t).CreateTopic(deadline(t), client.TopicSpec{Name: "orders"}))(t)
	if orders.Replication != 3 {
		t.Errorf("the first topic has %d replicas", orders.Replication)
	}
	for _, b := range brokers {
		b.Kill(t)
	}
	first, second := harness.Start(t, options(0)), harness.Start(t, options(1))
	wantStatus(t, addresses[0], "/v1/cluster", http.StatusServiceUnavailable)
	if !strings.Contains(first.Log(), waitsToFound) {
		t.Errorf("the first broker does not say why it waits:\n%s", first.Log())
	}
	first.Kill(t)
	second.Kill(t)
}

// TestClusterSize: the first broker needs no --join. It is alive and not ready until the expected brokers are present.
func TestClusterSize(t *testing.T) {
	t.Parallel()
	addresses := loopbackAddresses(3)
	first := harness.Launch(t, harness.Options{HTTP: addresses[0], Args: []string{"--cluster-size", "3"}})
	join := []string{"--cluster-size", "3", "--join", addresses[0]}
	second := harness.Launch(t, harness.Options{HTTP: addresses[1], Args: join})
	awaitLog(t, first, waitsToFound)
	awaitLog(t, second, "cannot join the cluster yet")
	wantStatus(t, addresses[0], "/healthz", http.StatusOK)
	wantStatus(t, addresses[0], "/readyz", http.StatusServiceUnavailable)
	third := harness.Launch(t, harness.Options{HTTP: addresses[2], Args: join})
	first.WaitReady(t)
	orders := must(first.Client(t).CreateTopic(deadline(t), client.TopicSpec{Name: "orders"}))(t)
	if orders.Replication != 3 {
		t.Errorf("the first topic has %d replicas", orders.Replication)
	}
	second.WaitReady(t)
	third.WaitReady(t)
}
