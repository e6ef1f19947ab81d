package kafkasink

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/guard/outbound"
	"github.com/wasmill/wasmill/core/record"
)

// The producer cannot return a record that it has taken. A record for a partition without a leader would therefore keep
// its request's slot, and block the other keys of its batch. Such records stay with the sink.

// leaders is what the remote cluster has said about the partitions of its topic.
type leaders struct {
	mu        sync.Mutex // guards the fields below
	offline   []bool     // by partition; nil unless some have a leader and some do not
	checkedAt time.Time
	checking  chan struct{} // closed when the current check ends; nil between checks
}

// deliverable returns the records whose remote partitions have a leader. The producer chooses one for a record without a key.
func (d *Destination) deliverable(ctx context.Context, records []*sink.Record) []*sink.Record {
	if d.Spec.Order == api.SinkOrderPartition && !d.Spec.Kafka.KeepPartitions {
		return records
	}
	offline := d.offlinePartitions(ctx)
	if offline == nil {
		return records
	}
	return slices.DeleteFunc(slices.Clone(records), func(r *sink.Record) bool {
		if d.Spec.Kafka.KeepPartitions {
			return 0 <= r.Partition && int(r.Partition) < len(offline) && offline[r.Partition]
		}
		return r.Key != nil && offline[record.PartitionForKey(r.Key, int32(len(offline)))]
	})
}

// offlinePartitions refreshes leaders.offline in the background. It waits for the result only after an idle time.
func (d *Destination) offlinePartitions(ctx context.Context) []bool {
	l := &d.leaders
	l.mu.Lock()
	defer l.mu.Unlock()
	age := time.Since(l.checkedAt)
	if age > askEvery && l.checking == nil {
		p, err := d.shared.producer()
		if err != nil {
			return nil // the write reports it
		}
		l.checking = make(chan struct{})
		d.checks.Go(func() { l.update(findOffline(ctx, p, d.Spec.Kafka.Topic)) })
	}
	if checking := l.checking; age > 2*askEvery {
		l.mu.Unlock()
		select {
		case <-checking:
		case <-ctx.Done():
		}
		l.mu.Lock()
	}
	return l.offline
}

func (l *leaders) update(offline []bool, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known {
		l.offline = offline
	}
	close(l.checking)
	l.checking, l.checkedAt = nil, time.Now()
}

func findOffline(ctx context.Context, p *producer, topic string) (offline []bool, known bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), firstProbe) // it serves other requests too
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := outbound.KafkaCall(ctx, func() (*kmsg.MetadataResponse, error) { return request.RequestWith(ctx, p) })
	if err != nil || len(response.Topics) != 1 {
		return nil, false
	}
	offline = make([]bool, len(response.Topics[0].Partitions))
	for _, partition := range response.Topics[0].Partitions {
		if partition.Partition >= 0 && int(partition.Partition) < len(offline) {
			offline[partition.Partition] = partition.Leader < 0
		}
	}
	if !slices.Contains(offline, true) || !slices.Contains(offline, false) {
		return nil, true
	}
	return offline, true
}
