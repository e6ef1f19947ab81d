package crash

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	client "github.com/wasmill/wasmill/sdk/client/go"
	"github.com/wasmill/wasmill/tests/harness"
)

// franz-go waits 30 minutes for a follower that has stopped without sending it back.
func TestAStoppingFollowerSendsConsumersBack(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster")
	}
	cluster := harness.StartCluster(t, 3, harness.Options{}, func(i int, o *harness.Options) {
		o.Args = append(o.Args, "--rack", rackAt(i), "--shutdown-timeout", "2m")
	})
	const partitions = 3
	harness.CreateTopic(t, cluster.Brokers[0].Client(t), client.TopicSpec{Name: "zones", Partitions: partitions, Replication: 3})
	c := harness.Must(kgo.NewClient(kgo.SeedBrokers(cluster.Brokers[0].Kafka), kgo.Rack(rackAt(2)), kgo.ConsumeTopics("zones"),
		kgo.DefaultProduceTopic("zones"), kgo.RecordPartitioner(kgo.ManualPartitioner())))(t)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	roundTrip := func() {
		for number := range int32(partitions) {
			if err := c.ProduceSync(ctx, &kgo.Record{Partition: number, Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		for read := 0; read < partitions; {
			if read += c.PollFetches(ctx).NumRecords(); ctx.Err() != nil {
				t.Fatalf("the consumer has received %d of %d records", read, partitions)
			}
		}
	}
	harness.Eventually(t, patience, func(context.Context) error {
		_, before := rackBytes(t, cluster.Brokers...)
		roundTrip()
		if _, after := rackBytes(t, cluster.Brokers...); after > before {
			return errors.New("the consumer still reads in other racks")
		}
		return nil
	})
	cluster.Brokers[2].Stop(t)
	roundTrip()
}
