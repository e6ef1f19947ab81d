package kafkasink

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/record/hopcount"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// A cycle of sinks and links has a sink that reads a link, or one whose remote topic feeds another sink. Only those sinks
// count hops, so that the others copy their records unchanged.

const (
	// askEvery is how long the answer of a Wasmill cluster is used. It also bounds the wait for the answer.
	askEvery = time.Second
	// askOthersEvery applies to a cluster that has not understood the question.
	askOthersEvery = time.Minute
)

// remoteFlow is what the remote cluster has said about its topic.
type remoteFlow struct {
	forwards atomic.Bool

	mu    sync.Mutex // guards askAt; held during a question
	askAt time.Time
}

// mayReturn reports whether the sink may be part of a cycle.
func (d *Destination) mayReturn(ctx context.Context) bool {
	if d.ReadsLink() {
		return true
	}
	if d.remote.mu.TryLock() { // concurrent requests use the previous answer
		defer d.remote.mu.Unlock()
		if p, err := d.shared.producer(); err == nil && p.probed.Load() && time.Now().After(d.remote.askAt) {
			pause := d.ask(ctx, p)
			d.remote.askAt = time.Now().Add(pause)
		}
	}
	return d.remote.forwards.Load()
}

// ask updates d.remote.forwards, and returns the time until the next question. A failure does not affect the delivery.
func (d *Destination) ask(ctx context.Context, p *producer) time.Duration {
	brokers := p.DiscoveredBrokers()
	if len(brokers) == 0 {
		return askEvery
	}
	question, _ := json.Marshal(linkquery.Question{Forwards: true}) // plain fields
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: d.Spec.Kafka.Topic}}
	request.Topics[0].UnknownTags.Set(linkquery.Tag, question)
	ctx, cancel := context.WithTimeout(ctx, askEvery)
	defer cancel()
	response, err := outbound.KafkaCall(ctx, func() (*kmsg.ListOffsetsResponse, error) {
		return request.RequestWith(ctx, brokers[rand.IntN(len(brokers))])
	})
	if err != nil {
		return firstProbe
	}
	var answer linkquery.Answer
	if len(response.Topics) != 1 || json.Unmarshal(linkquery.Tagged(&response.Topics[0].UnknownTags), &answer) != nil {
		return askOthersEvery
	}
	d.remote.forwards.Store(answer.Forwards)
	return askEvery
}

// withHop returns copies of records that count one more hop.
func withHop(records []*sink.Record) []*sink.Record {
	copies := make([]*sink.Record, len(records))
	for i, r := range records {
		copies[i] = new(*r)
		hopcount.Sinks.Set(&copies[i].Record, hopcount.Sinks.Get(&r.Record)+1)
	}
	return copies
}
