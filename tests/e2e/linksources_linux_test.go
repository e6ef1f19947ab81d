package e2e

import (
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/wasmill/wasmill/core/api"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// otherSource is a Kafka server with the topic orders, whose responses a test can replace.
type otherSource struct {
	*kfake.Cluster
	t *testing.T
	k *kgo.Client
}

func startOtherSource(t *testing.T, config map[string]string, options ...kfake.Opt) *otherSource {
	cluster := must(kfake.NewCluster(append(options, kfake.NumBrokers(1))...))(t)
	t.Cleanup(cluster.Close)
	must(0, cluster.CreateTopic("orders", 1, config))(t)
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9) // commitOffset sends no topic id
	k := must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.MaxVersions(versions), kgo.DefaultProduceTopic("orders")))(t)
	t.Cleanup(k.Close)
	return &otherSource{cluster, t, k}
}

func (s *otherSource) write(values ...string) {
	for _, value := range values {
		must(0, s.k.ProduceSync(deadline(s.t), kgo.StringRecord(value)).FirstErr())(s.t)
	}
}

func (s *otherSource) link(brokerArgs ...string) *linkEnd {
	target := startLinkEnd(s.t, harness.Options{Args: brokerArgs})
	target.run("link", "create", "old", "--from", s.ListenAddrs()[0], "--topics", "orders")
	return target
}

func (e *linkEnd) awaitLogStart(name string, want int64) {
	e.t.Helper()
	e.until(func() error {
		if got := must(e.c.Topic(deadline(e.t), name))(e.t).State[0].LogStartOffset; got != want {
			return fmt.Errorf("%s starts at %d, want %d", name, got, want)
		}
		return nil
	})
}

func TestLinkKeepsWhatItsSourceKeeps(t *testing.T) {
	t.Parallel()
	source := startOtherSource(t, map[string]string{"retention.ms": "1"}) // it applies retention only on request
	source.write("a", "b", "c")
	target := source.link("--maintain-every", "100ms")
	target.run("link", "wait", "old")
	target.run("topic", "create", "own", "--config", "retention.ms=1")
	produce(t, target.c, "own", 0, "later")
	target.awaitLogStart("own", 1)
	target.awaitLogStart("orders", 0)
	commitOffset(t, source.k, "slow", "orders", 0)
	must(0, source.DeleteRecords("orders", 0, 1))(t)
	target.awaitLogStart("orders", 1)
	target.run("link", "wait", "old", "--group", "slow") // it would skip the same record at the source
	wantText(t, target.run("link", "promote", "old"), "retention is suspended")
	target.run("link", "delete", "old")
	target.crash()
	produce(t, target.c, "own", 0, "later")
	target.awaitLogStart("own", 2)
	wantText(t, target.run("topic", "describe", "orders"), "Retention is suspended")
	wantText(t, target.run("consume", "orders"), "b\nc")
	commitOffset(t, kafkaClient(t, target.Broker), "slow", "orders", 3)
	target.awaitLogStart("orders", 3)
}

func TestPromotionKeepsALeasedRecord(t *testing.T) {
	t.Parallel()
	source := startOtherSource(t, map[string]string{"retention.ms": "1"})
	source.write("a")
	target := source.link("--maintain-every", "100ms")
	target.run("link", "wait", "old")
	must(target.c.PutQueue(deadline(t), "work", api.QueueSpec{Topic: "orders", LeaseMS: patience.Milliseconds()}))(t)
	leased := must(target.c.Receive(deadline(t), "work", client.ReceiveOptions{Wait: patience}))(t)
	wantText(t, target.run("link", "promote", "old"), "retention is suspended")
	must(0, target.c.Ack(deadline(t), "work", leased[0].Receipt))(t)
	target.awaitLogStart("orders", 1)
}

func TestPromotionKeepsTheBacklogOfASink(t *testing.T) {
	t.Parallel()
	source := startOtherSource(t, map[string]string{"retention.bytes": "1"})
	source.write("{}", "{}")
	target := source.link()
	target.awaitValues("orders", "{}", "{}")
	target.run("sink", "create", "out", "--topic", "orders", "--url", target.URL, "--paused")
	wantText(t, target.run("link", "promote", "old"), "retention is suspended")
}

func TestLinkAdaptsToAQuota(t *testing.T) {
	t.Parallel()
	source := startOtherSource(t, nil)
	var want []string
	for range 20 {
		want = append(want, strings.Repeat(rand.Text(), 100))
	}
	source.write(want...)
	source.ControlKey(kmsg.Fetch.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		source.KeepControl()
		response := q.ResponseKind().(*kmsg.FetchResponse)
		response.ThrottleMillis = 5
		return response, nil, q.(*kmsg.FetchRequest).MaxBytes > 100_000
	})
	target := source.link()
	target.awaitValues("orders", want...)
	if l := must(target.c.Links().Describe(deadline(t), "old"))(t); l.State != api.ConnectorRunning {
		t.Errorf("the link is %s: %s", l.State, l.LastError)
	}
}

func TestLinkNeedsOnlyTheRightToConsume(t *testing.T) {
	t.Parallel()
	source := startOtherSource(t, map[string]string{"retention.ms": "3600000"})
	source.write("a")
	var granted atomic.Bool
	source.ControlKey(kmsg.DescribeConfigs.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		source.KeepControl()
		response := q.ResponseKind().(*kmsg.DescribeConfigsResponse)
		response.Resources = []kmsg.DescribeConfigsResponseResource{{ResourceName: "orders", ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return response, nil, !granted.Load()
	})
	target := source.link()
	retention := func() string { return must(target.c.Topic(deadline(t), "orders"))(t).Config["retention.ms"] }
	reports := func(l *api.Link) bool {
		return l.State == api.ConnectorRunning && strings.Contains(fmt.Sprint(l.Status.Problems), "TOPIC_AUTHORIZATION_FAILED")
	}
	target.awaitValues("orders", "a")
	target.awaitLink(reports)
	wantText(t, retention(), "-1")
	granted.Store(true)
	target.awaitLink(func(l *api.Link) bool { return len(l.Status.Problems) == 0 })
	granted.Store(false)
	target.awaitLink(reports)
	wantText(t, retention(), "3600000")
}

func TestLinkFromABrokerWithFewRequests(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.DescribeConfigs.Int16(), -1)
	versions.SetMaxKeyVersion(kmsg.OffsetForLeaderEpoch.Int16(), -1)
	versions.SetMaxKeyVersion(kmsg.ListGroups.Int16(), 3) // without states
	source := startOtherSource(t, nil, kfake.MaxVersions(versions))
	source.write("a")
	member := must(kgo.NewClient(kgo.SeedBrokers(source.ListenAddrs()...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")))(t)
	defer member.Close()
	must(0, member.CommitRecords(deadline(t), member.PollFetches(deadline(t)).Records()...))(t)
	target := source.link()
	target.awaitValues("orders", "a")
	target.awaitLink(groupIs("billing", api.GroupActiveAtSource))
	member.LeaveGroup()
	target.crash()
	source.write("b")
	target.awaitValues("orders", "a", "b")
	target.awaitLink(groupIs("billing", api.GroupSynced))
	wantText(t, target.run("link", "promote", "old"), "the source lacks DescribeConfigs")
}

func TestGroupIsBehindLocalRetention(t *testing.T) {
	t.Parallel()
	source, target := startOtherSource(t, nil), startLinkEnd(t, harness.Options{Args: []string{"--maintain-every", "100ms"}})
	source.write("a", "b")
	commitOffset(t, source.k, "billing", "orders", 1)
	target.run("link", "create", "old", "--from", source.ListenAddrs()[0], "--topics", "orders", "--keep-records")
	target.awaitLink(groupIs("billing", api.GroupSynced))
	target.run("topic", "alter", "orders", "--config", "retention.ms=1")
	target.awaitLink(groupIs("billing", api.GroupBehind))
}

func TestLinkLeavesPromotedNamesAlone(t *testing.T) {
	t.Parallel()
	source := startOtherSource(t, nil)
	must(0, source.CreateTopic("users", 1, nil))(t)
	target := source.link()
	replace := func(topics string) {
		target.run("link", "create", "old", "--from", source.ListenAddrs()[0], "--topics", topics, "--replace")
	}
	awaitSurvey := func(topics int) {
		now := time.Now()
		target.awaitLink(func(l *api.Link) bool {
			return l.Status.CheckedAt.After(now) && len(l.Status.Problems) == 0 && len(l.Status.Topics) == topics
		})
	}
	replace("*")
	target.run("link", "promote", "old", "--topics", "orders")
	target.run("topic", "delete", "orders")
	target.crash()
	replace("orders,users")
	awaitSurvey(1)
	topic(t, target.c, "orders", 1)
	replace("users,orders")
	awaitSurvey(1)

	target.run("link", "promote", "old") // after a failback, the link serves a standby again
	target.run("topic", "delete", "users")
	target.run("link", "resume", "old")
	awaitSurvey(1)
}
