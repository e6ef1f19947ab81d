package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/storage/replica/replicatest"
	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// orderReaders are Kafka groups, an HTTP group and a queue that read the three partitions of the topic "orders".
type orderReaders struct{ *site }

func (c orderReaders) fill(values ...string) {
	for partition := range int32(3) {
		produce(c.t, c.client(0), "orders", partition, values...)
	}
}

func (c orderReaders) commit(group string, offset int64) {
	q := &kmsg.OffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "orders"}}}
	for partition := range int32(3) {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions,
			kmsg.OffsetCommitRequestTopicPartition{Partition: partition, Offset: offset, LeaderEpoch: -1})
	}
	replicatest.Await(c.t, "the commit succeeds", func() bool {
		resp, err := c.askKafka(q)
		return err == nil && resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
	})
}

func (c orderReaders) committed(group string) (offsets []int64) {
	replicatest.Await(c.t, "the offsets are available", func() bool {
		resp, err := c.askKafka(&kmsg.OffsetFetchRequest{Group: group})
		if err != nil || len(resp.(*kmsg.OffsetFetchResponse).Topics) == 0 {
			return false
		}
		for _, p := range resp.(*kmsg.OffsetFetchResponse).Topics[0].Partitions {
			offsets = append(offsets, p.Offset)
		}
		return true
	})
	return offsets
}

// survey returns the number of records "old" in each partition, and the other records as PARTITION/OFFSET.
func (c orderReaders) survey() (old []int64, unread []string) {
	old = make([]int64, 3)
	for partition := range int32(3) {
		for offset, value := range values(rows(c.t, c.client(0), "orders", partition)) {
			if value == "old" {
				old[partition]++
			} else {
				unread = append(unread, fmt.Sprint(partition, "/", offset))
			}
		}
	}
	return old, unread
}

// drain makes the HTTP group and the queue process all records up to the three with a value.
func (c orderReaders) drain(last string) (group, queue []string) {
	t, k, ends := c.t, c.client(0), 0
	note := func(list *[]string, r *client.ConsumedRecord) {
		if *list = append(*list, fmt.Sprint(r.Partition, "/", r.Offset)); string(r.Value) == last {
			ends++
		}
	}
	ctx := deadline(t)
	g := must(client.JoinGroup(ctx, k, client.GroupOptions{Group: "http", Topics: []string{"orders"}}))(t)
	for ends < 3 {
		must(g.Poll(ctx, func(r *client.ConsumedRecord) error { note(&group, r); return nil }))(t)
	}
	must(0, g.Commit(ctx))(t)
	must(0, g.Close(ctx))(t)
	for ends < 6 {
		for _, d := range must(k.Receive(ctx, "queue", client.ReceiveOptions{MaxRecords: 100}))(t) {
			note(&queue, &d.ConsumedRecord)
			must(0, k.Ack(ctx, "queue", d.Receipt))(t)
		}
	}
	return slices.Sorted(slices.Values(group)), slices.Sorted(slices.Values(queue))
}

// expectResume checks that every consumer resumes at the first record that is not "old".
func (c orderReaders) expectResume(when string) {
	c.fill("last")
	old, unread := c.survey()
	if !slices.Contains(old, 0) {
		c.t.Fatalf("%s, no partition has lost records", when)
	}
	for _, group := range []string{"asked", "unasked", "offline"} {
		if got := c.committed(group); !slices.Equal(got, old) {
			c.t.Errorf("%s, the Kafka group %q resumes at %v, want %v", when, group, got, old)
		}
	}
	if group, queue := c.drain("last"); !slices.Equal(group, unread) || !slices.Equal(queue, unread) {
		c.t.Errorf("%s, the HTTP group reads %v and the queue %v, want %v", when, group, queue, unread)
	}
}

// A recovery empties a partition and new records take its offsets. The cluster is then backed up and recovered again
// before the consumers return.
func TestRewindSurvivesRestoreAndSecondRecovery(t *testing.T) {
	skipSlowRecovery(t)
	c := orderReaders{startSite(t, "")}
	harness.CreateTopic(t, c.client(0), client.TopicSpec{Name: "orders", Partitions: 3, Replication: 1})
	must(c.client(0).PutQueue(deadline(t), "queue", client.QueueSpec{Topic: "orders"}))(t)
	c.fill("old")
	c.drain("old")
	c.commit("offline", 1)
	c.fill("old")
	c.drain("old")
	c.commit("asked", 2)
	c.commit("unasked", 2)
	c.settle()

	c.brokers[2].Kill(t)
	c.commit("offline", 2)
	if got := c.committed("offline"); !slices.Equal(got, []int64{2, 2, 2}) {
		t.Errorf("while a partition is offline, the group resumes at %v", got)
	}
	c.recoverWithoutThird(0, 1)
	c.fill("new", "new", "new")
	if old, _ := c.survey(); !slices.Equal(c.committed("asked"), old) {
		t.Errorf("after the recovery, the group resumes at %v, want %v", c.committed("asked"), old)
	}
	backups, data := filepath.Join(t.TempDir(), "backups"), filepath.Join(t.TempDir(), "data")
	c.expect(0, "wasmill backup create "+backups, false)
	c.expect(0, "wasmill restore "+backups+" --max-replication 1 --data "+data, false)

	c.brokers[0].Kill(t)
	c.brokers[1].Kill(t)
	c.expect(0, "wasmill recover --data /var/lib/wasmill --lost 2 --recreate-empty", false)
	c.start(0)
	c.fill("new", "new", "new")
	c.expectResume("after the second recovery")

	c.brokers[0].Kill(t)
	c.brokers[0] = harness.Start(t, harness.Options{Data: data})
	c.expectResume("after the restore")
}
