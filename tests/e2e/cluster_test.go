package e2e

import (
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/cluster/witness/witnesstest"
	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	"github.com/wasmill/wasmill/raftstore/peer/peertest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// awaitLog waits until a broker that cannot start yet has logged a text.
func awaitLog(t *testing.T, b *harness.Broker, text string) {
	t.Helper()
	ctx, tick := deadline(t), time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for !strings.Contains(b.Log(), text) {
		select {
		case <-tick.C:
		case <-b.Exited():
			t.Fatal("the broker has given up")
		case <-ctx.Done():
			t.Fatalf("it does not say what it waits for:\n%s", b.Log())
		}
	}
}

// TestStaticList: brokers with one list of host names form one cluster. When the first has lost its disk it founds no second
// one, although the member that is left cannot take it in.
func TestStaticList(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	addresses := []string{peertest.FreeAddress(t), peertest.FreeAddress(t)}
	list := strings.Join(addresses, ",")
	launch := func(i int, list string) *harness.Broker {
		return harness.Launch(t, harness.Options{HTTP: addresses[i], Args: []string{"--peer", "127.0.0.1:0", "--join", list}})
	}
	names := strings.ReplaceAll(list, "127.0.0.1", "localhost")
	second, first := launch(1, names), launch(0, names)
	first.WaitReady(t)
	second.WaitReady(t)
	if brokers := must(second.Client(t).Brokers(deadline(t)))(t); len(brokers) != 2 {
		t.Fatalf("brokers of the cluster: %v", brokers)
	}
	first.Kill(t)
	wiped := launch(0, list)
	awaitLog(t, wiped, "cannot join the cluster yet")
	wiped.Kill(t)
}

// TestUnreachableNewcomerSaysSo: a broker that was taken in, and to which the others cannot connect, says what to check.
func TestUnreachableNewcomerSaysSo(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	t.Parallel()
	first := harness.Start(t, harness.Options{})
	b := harness.Launch(t, harness.Options{Args: []string{"--advertise-peer", "127.0.0.1:1", "--join", first.URL}})
	awaitLog(t, b, "that they can reach this broker's peer address")
	b.Kill(t)
}

// TestBrokerOutwaitsItsCluster starts a broker whose cluster cannot be reached: it says so, goes on trying, and serves when
// there is somebody to join.
func TestBrokerOutwaitsItsCluster(t *testing.T) {
	t.Parallel()
	seed := peertest.FreeAddress(t)
	b := harness.Launch(t, harness.Options{Args: []string{"--peer", "127.0.0.1:0", "--join", seed}})
	ctx := deadline(t)
	awaitLog(t, b, "cannot join the cluster yet")
	harness.Start(t, harness.Options{HTTP: seed, Args: []string{"--peer", "127.0.0.1:0"}})
	b.WaitReady(t)
	if c := must(b.Client(t).Cluster(ctx))(t); len(c.Brokers) != 2 {
		t.Errorf("brokers of the cluster: %v", c.Brokers)
	}
}

// TestAllAddressesChange restarts a cluster whose brokers all get other addresses, but for the one at which --join finds the
// first: as containers do.
func TestAllAddressesChange(t *testing.T) {
	t.Parallel()
	seed := peertest.FreeAddress(t)
	first := harness.Start(t, harness.Options{HTTP: seed, Args: []string{"--peer", "127.0.0.1:0"}})
	args := []string{"--peer", "127.0.0.1:0", "--join", seed}
	brokers := []*harness.Broker{first, harness.Start(t, harness.Options{Args: args}), harness.Start(t, harness.Options{Args: args})}
	ctx := deadline(t)
	harness.CreateTopic(t, first.Client(t), client.TopicSpec{Name: "orders", Replication: 3})
	before := must(first.Client(t).Brokers(ctx))(t)
	for _, b := range brokers {
		b.Kill(t)
	}
	for i, b := range brokers {
		brokers[i] = b.Relaunch(t)
	}
	for _, b := range brokers {
		b.WaitReady(t)
	}
	writer := brokers[2].Client(t)
	replicatest.Await(t, "the cluster accepts a write", func() bool {
		_, err := writer.ProduceValue(ctx, "orders", client.Value{Value: []byte("x")})
		if ctx.Err() != nil {
			t.Fatalf("the brokers have not found each other: %v", err)
		}
		return err == nil
	})
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	follower := brokers[1].Client(t) // its metadata may lag
	for i, old := range before {
		for must(follower.Brokers(ctx))(t)[i].Peer == old.Peer {
			select {
			case <-tick.C:
			case <-ctx.Done():
				t.Fatalf("broker %s is where it was: this test proves nothing", old.ID)
			}
		}
	}
}

// TestMemberMustBeReachable: a member of a cluster does not start when somebody else has the address at which the other brokers
// reach it.
func TestMemberMustBeReachable(t *testing.T) {
	t.Parallel()
	first := harness.Start(t, harness.Options{HTTP: peertest.FreeAddress(t)})
	second := harness.Start(t, harness.Options{Args: []string{"--peer", "127.0.0.1:0", "--join", first.URL}})
	brokers := must(second.Client(t).Brokers(deadline(t)))(t)
	first.Kill(t)
	taken, err := net.Listen("tcp", brokers[0].Peer)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	again := first.Relaunch(t)
	serves := again.Await(t)
	again.Kill(t) // it has ended
	if serves {
		t.Fatal("it serves")
	}
	if log := again.Log(); !strings.Contains(log, "cannot reach this broker: it is one of 2 brokers") || !strings.Contains(log, "--peer") {
		t.Errorf("it says\n%s", log)
	}
}

// TestCloneIsRefused starts a copy of a broker's directory beside the original, which keeps its place in the cluster.
func TestCloneIsRefused(t *testing.T) {
	t.Parallel()
	first := harness.Start(t, harness.Options{})
	o := harness.Options{Args: []string{"--join", first.URL}}
	second := harness.Start(t, o)
	second.Stop(t)
	o.Data = t.TempDir()
	if err := os.CopyFS(o.Data, os.DirFS(second.Data)); err != nil {
		t.Fatal(err)
	}
	second = second.Restart(t)
	replicatest.Await(t, "the first broker has seen the second since the copy", func() bool {
		return witnesstest.Outdates(first.Data, o.Data, "2") && must(first.Client(t).Brokers(deadline(t)))(t)[1].HTTP == second.URL
	})
	clone := harness.Launch(t, o)
	clone.Wait(t)
	if log := clone.Log(); clone.ExitCode() == 0 || !strings.Contains(log, "outdated copy") || !strings.Contains(log, "RESTORED") {
		t.Errorf("it says\n%s", log)
	}
	if strings.Contains(clone.Log(), "msg=ready") {
		return // the first broker answered too late for the start
	}
	if b := must(first.Client(t).Brokers(deadline(t)))(t)[1]; b.HTTP != second.URL {
		t.Errorf("broker 2 runs at %s, and is registered at %s", second.URL, b.HTTP)
	}
}
