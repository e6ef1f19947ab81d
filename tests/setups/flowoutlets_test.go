package setups

import (
	"fmt"
	"slices"
	"sync"
	"time"

	client "github.com/wasmill/wasmill/sdk/client/go"
)

// outlet is a place where events leave a flow. Its sink or queue has the name of its source.
type outlet struct {
	kind           string
	source, stored *topic // differ for a view

	endpoint *sink
	mu       sync.Mutex
	worked   []arrival // by the worker of a queue
}

// remoteTopic is the destination of a Kafka sink. The name of a linked source would close a cycle.
func (o *outlet) remoteTopic() string { return o.source.name + "-delivered" }

type outletKind struct {
	// prepare precedes the first manifest, and start follows it. Like declare, they may be nil.
	prepare, start func(*flowRun, *outlet)
	declare        func(*flowRun, *outlet, manifest) (section string, entry object)
	// collect waits until the outlet has passed on all records of its source, and returns them.
	collect            func(*flowRun, *outlet) []arrival
	repeats, unordered bool
}

const httpSink, kafkaSink = "HTTP sink", "Kafka sink"

var outletKinds = table[outletKind]{
	"HTTP consumer":  consumerOutlet("HTTP consumer"),
	"Kafka consumer": consumerOutlet("Kafka consumer"),
	httpSink: {
		prepare: func(r *flowRun, o *outlet) { o.endpoint = r.startEndpoint(o.source) },
		declare: func(_ *flowRun, o *outlet, m manifest) (string, object) {
			return "sinks", object{"batch_size": m.batchSize, "http": object{"url": o.endpoint.URL, "format": "text"}}
		},
		collect: func(r *flowRun, o *outlet) (all []arrival) {
			r.awaitSink(o)
			o.endpoint.mu.Lock()
			defer o.endpoint.mu.Unlock()
			for _, d := range o.endpoint.order {
				all = append(all, arrival{d.Partition, d.Key, d.Value})
			}
			return all
		},
	},
	kafkaSink: {
		repeats: true,
		prepare: func(r *flowRun, o *outlet) {
			r.on(r.cluster.other).createTopic(&topic{name: o.remoteTopic(), partitions: 1})
		},
		declare: func(r *flowRun, o *outlet, m manifest) (string, object) {
			destination := object{"connection": object{"brokers": r.cluster.other.kafka}, "topic": o.remoteTopic()}
			return "sinks", object{"batch_size": m.batchSize, "kafka": destination}
		},
		collect: func(r *flowRun, o *outlet) []arrival {
			r.awaitSink(o)
			return r.on(r.cluster.other).arrivals(o.remoteTopic(), 1, "HTTP consumer")
		},
	},
	"queue": {
		unordered: true,
		start:     func(r *flowRun, o *outlet) { r.workers.Go(func() { r.work(o) }) },
		declare:   func(*flowRun, *outlet, manifest) (string, object) { return "queues", object{"lease_ms": 2000} },
		collect: func(r *flowRun, o *outlet) []arrival {
			r.until("wait for the queue of "+o.source.name, func() error {
				q, err := r.client.Queue(r.ctx, o.source.name)
				if err == nil && (q.Backlog.Total > 0 || len(q.Partitions) < int(o.stored.partitions)) {
					err = fmt.Errorf("it is behind: %s", asJSON(q))
				}
				return err
			})
			o.mu.Lock()
			defer o.mu.Unlock()
			return slices.Clone(o.worked)
		},
	},
}

func consumerOutlet(consumer string) outletKind {
	return outletKind{collect: func(r *flowRun, o *outlet) []arrival { return r.arrivals(o.source.name, o.stored.partitions, consumer) }}
}

func (r *run) arrivals(name string, partitions int32, consumer string) (all []arrival) {
	r.until("read "+name, func() error {
		ends, err := r.ends(name, partitions)
		if err != nil {
			return err
		}
		records, err := consumers[consumer](r, name, ends)
		if err != nil {
			return err
		}
		for _, k := range records {
			all = append(all, arrival{k.Partition, string(k.Key), string(k.Value)})
		}
		return nil
	})
	return all
}

func (r *flowRun) awaitSink(o *outlet) {
	ends := r.awaitEnds(o.stored)
	r.until("wait for the sink of "+o.source.name, func() error {
		found, err := r.client.Sinks().Describe(r.ctx, o.source.name)
		if err != nil {
			return err
		}
		if err := r.resumeBehindView(o, found.State); err != nil {
			return err
		}
		for p, end := range ends {
			if found.Status == nil || p >= len(found.Status.Partitions) || found.Status.Partitions[p].NextOffset < end {
				return fmt.Errorf("partition %d has not reached offset %d: %s", p, end, asJSON(found))
			}
		}
		return nil
	})
}

// work processes a queue until the flow has finished. It gives every fifth record back once. A record may come again until
// its acknowledgement has succeeded.
func (r *flowRun) work(o *outlet) {
	name, acknowledged := o.source.name, map[string]bool{}
	for r.working.Err() == nil {
		deliveries, err := r.client.Receive(r.working, name, client.ReceiveOptions{MaxRecords: 7, Wait: time.Second})
		if err != nil {
			<-time.After(retryEvery) // a queue that stays behind is a finding
		}
		for _, d := range deliveries {
			id := fmt.Sprint(d.Partition, "/", d.Offset)
			done, seen := acknowledged[id]
			if done {
				r.reporter("the queue of "+name)(checkQueues, "record %s is delivered after its acknowledgement", id)
			}
			if d.Offset%5 == 0 && d.Deliveries == 1 {
				_ = r.client.Nack(r.working, name, 0, d.Receipt) // otherwise its lease ends
				continue
			}
			if !seen {
				o.mu.Lock()
				o.worked = append(o.worked, arrival{d.Partition, string(d.Key), string(d.Value)})
				o.mu.Unlock()
			}
			acknowledged[id] = r.client.Ack(r.working, name, d.Receipt) == nil
		}
	}
}
