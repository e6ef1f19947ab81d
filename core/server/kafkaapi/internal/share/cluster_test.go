package share_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/kafkatest"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

// TestConsumersOutlastEachBroker stops each broker in turn while franz-go consumers use a named listener.
func TestConsumersOutlastEachBroker(t *testing.T) {
	if testing.Short() {
		t.Skip("slow; make test-full runs it")
	}
	const partitions = 3
	f := start(t, kafkatest.Options{
		Brokers: 3, Listeners: func(int) []wire.Listener { return []wire.Listener{{Name: "outside"}} },
	}, partitions)
	f.configure("share.record.lock.duration.ms=2000", "share.delivery.count.limit=10000")
	var seeds []string
	for _, n := range f.Nodes {
		seeds = append(seeds, n.Options.KafkaListeners["outside"])
	}
	var seen sync.Map
	var consumers sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer consumers.Wait()
	defer stop()
	for range 2 {
		c := f.Client(kgo.SeedBrokers(seeds...), kgo.ShareGroup(f.group), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(7))
		consumers.Go(func() {
			for ctx.Err() == nil {
				for r := range c.PollFetches(ctx).RecordsAll() {
					seen.Store(string(r.Value), true)
					r.Ack(kgo.AckAccept)
				}
			}
		})
	}
	sent := 0
	round := func() {
		for p := range int32(partitions) {
			var values []string
			for range 20 {
				values, sent = append(values, strconv.Itoa(sent)), sent+1
			}
			f.send("jobs", p, values...)
		}
	}
	catchUp := func() {
		f.eventually(func() error {
			for i := range sent {
				if _, ok := seen.Load(strconv.Itoa(i)); !ok {
					return fmt.Errorf("record %d of %d was not delivered", i, sent)
				}
			}
			return nil
		})
	}
	for _, n := range f.Nodes {
		round()
		n.Stop()
		round()
		catchUp()
		n.Restart()
	}
	f.eventually(func() error {
		q, err := f.node.Queue(f.Admin(), "share:g:jobs")
		if err == nil && q.Backlog.Total > 0 {
			err = fmt.Errorf("the backlog is %+v", q.Backlog)
		}
		return err
	})
}
