package link

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/record"
)

const (
	// A fetcher that has caught up waits in small fetches. Large ones are charged to Options.Fetches.
	smallFetchBytes     = 1 << 20
	largeFetchBytes     = 8 << 20
	partitionFetchBytes = 4 << 20
	fetchWait           = 500 * time.Millisecond

	// minFetchBytes is the size to which a quota can shrink fetches.
	minFetchBytes = 16 << 10

	readCommitted = 1
)

type fetched = kmsg.FetchResponseTopicPartition

// transfer is a fetch that runs in the background. Its owner must call release.
type transfer struct {
	from     map[*cursor]int64 // where each local log must end when the response is stored
	budget   *admission.Budget
	reserved int64
	size     int64 // the limit of the response

	done      chan struct{} // closed when the fields below are set
	responses map[target]*fetched
	err       error
}

// startFetch takes over memory that is reserved in Options.Fetches, which may be 0.
func (f *fetcher) startFetch(ctx context.Context, from map[*cursor]int64, reserved int64) *transfer {
	t := &transfer{from: from, budget: f.Fetches, reserved: reserved, done: make(chan struct{})}
	t.size = min(max(reserved, smallFetchBytes), f.maxBytes)
	q := fetchRequest(from, int32(t.size))
	go func() {
		defer close(t.done)
		t.responses, t.err = fetch(ctx, f.broker, q)
	}()
	return t
}

func (t *transfer) wait() (map[target]*fetched, error) {
	<-t.done
	return t.responses, t.err
}

// release waits for the response, and returns its memory.
func (t *transfer) release() {
	if <-t.done; t.reserved > 0 {
		t.budget.Release(t.reserved)
	}
}

func fetchRequest(from map[*cursor]int64, size int32) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.MaxWaitMillis, q.MinBytes, q.MaxBytes, q.IsolationLevel = int32(fetchWait.Milliseconds()), 1, size, readCommitted
	askForOriginals(q)
	// The source fills its response in order, and exceeds the limits only for the first batch.
	cursors := slices.Collect(maps.Keys(from))
	rand.Shuffle(len(cursors), func(i, j int) { cursors[i], cursors[j] = cursors[j], cursors[i] })
	index := map[string]int{}
	for _, cur := range cursors {
		if _, has := index[cur.topic]; !has {
			index[cur.topic] = len(q.Topics)
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: cur.topic, TopicID: cur.topicID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = cur.number, cur.leader.epoch, from[cur], partitionFetchBytes
		if cur.phase == probing {
			p.FetchOffset, p.PartitionMaxBytes = cur.note.Last, smallFetchBytes/4
		}
		t := &q.Topics[index[cur.topic]]
		t.Partitions = append(t.Partitions, p)
	}
	return q
}

func fetch(ctx context.Context, broker kmsg.Requestor, q *kmsg.FetchRequest) (map[target]*fetched, error) {
	names := map[[16]byte]string{}
	for _, t := range q.Topics {
		names[t.TopicID] = t.Topic
	}
	response, err := ask[*kmsg.FetchResponse](ctx, broker, q)
	if err == nil {
		err = refused("serve a fetch", response.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	found := map[target]*fetched{}
	for _, t := range response.Topics {
		for i := range t.Partitions {
			found[target{cmp.Or(t.Topic, names[t.TopicID]), t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	if len(found) == 0 && response.ThrottleMillis > 0 {
		return nil, throttled{time.Duration(response.ThrottleMillis) * time.Millisecond}
	}
	return found, nil
}

// throttled is the empty response to a fetch that would have exceeded a quota (KIP-219).
type throttled struct{ wait time.Duration }

func (t throttled) Error() string { return "the source throttles the link for " + t.wait.String() }

// nextOffsets returns where the local logs will end once a response is stored, or nil if that is unknown. behind
// reports whether the source has further committed records.
func nextOffsets(cursors []*cursor, responses map[target]*fetched) (next map[*cursor]int64, behind bool) {
	next = make(map[*cursor]int64, len(cursors))
	for _, cur := range cursors {
		p, end := responses[cur.target], cur.end
		if p == nil || p.ErrorCode != 0 {
			continue
		}
		if cur.phase == copying {
			for b, rest, err := record.Split(p.RecordBatches); err == nil; b, rest, err = record.Split(rest) {
				end = max(end, b.NextOffset())
			}
			next[cur] = end
		}
		behind = behind || end < p.LastStableOffset
	}
	if len(next) < len(cursors) {
		return nil, behind
	}
	return next, behind
}
