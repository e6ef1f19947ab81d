package records

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/server/kafkaapi/internal/wire"
)

const (
	minFetchStorageError = 6
	minFetchTopicIDs     = 13

	maxWait = 5 * time.Minute
)

// fetching is a fetch request and its response.
type fetching struct {
	*handlers
	q      *kmsg.FetchRequest
	resp   fetchResponse
	req    broker.DirectFetch
	names  []string                            // by topic; "" for an unknown id
	asked  []position                          // by partition of req
	outs   []*kmsg.FetchResponseTopicPartition // likewise
	style  gapStyle
	gaps   gapEnds // for the next request
	routes *routes // the connection's; nil without a rack
}

func (h *handlers) fetch(ctx context.Context, r *wire.Request, q *kmsg.FetchRequest) (kmsg.Response, error) {
	f := fetching{handlers: h, q: q, style: gapStyleOf(r.Session, q)}
	f.resp.FetchResponse = kmsg.NewPtrFetchResponse()
	if q.SessionID != 0 && q.SessionEpoch > 0 { // session id 0 in every response declines sessions
		f.resp.ErrorCode = kerr.FetchSessionIDNotFound.Code
		return f.resp.FetchResponse, nil
	}
	gaps := wire.State[gapEnds](r.Session)
	f.prepare(ctx, *gaps)
	*gaps = nil
	f.planRoutes(r.Session)
	f.req.Spans = r.Session.TLS == nil // TLS needs a copy in any case
	until := time.Now().Add(f.req.Wait)
	fetched, err := h.partitions.Fetch(ctx, f.req)
	if err != nil {
		for _, out := range f.outs {
			out.ErrorCode = readCodes.Of(err)
		}
		f.applyRoutes(ctx, nil)
		wire.Rest(ctx, time.Until(until))
		return f.resp, nil
	}
	r.Defer(fetched.Release)
	for i, s := range fetched.Partitions {
		f.fill(i, s)
	}
	*gaps = f.gaps
	f.recheckIDs(ctx)
	f.applyRoutes(ctx, fetched.Partitions)
	f.describeTopics(ctx)
	return f.resp, nil
}

// prepare lays out the response and translates the request.
func (f *fetching) prepare(ctx context.Context, gaps gapEnds) {
	q := f.q
	f.req = broker.DirectFetch{
		MinBytes: int(q.MinBytes), MaxBytes: min(int(q.MaxBytes), f.MaxFetchBytes),
		Wait: min(time.Duration(q.MaxWaitMillis)*time.Millisecond, maxWait), Uncommitted: uncommitted(q.IsolationLevel),
	}
	if f.style == forKafkaGo && q.MinBytes == 1 { // a gap counts as one byte, and would end the wait like a timeout
		f.req.MinBytes++
	}
	f.resp.Topics, f.names = make([]kmsg.FetchResponseTopic, len(q.Topics)), make([]string, len(q.Topics))
	for i, t := range q.Topics {
		n := len(t.Partitions)
		f.asked, f.outs, f.req.Partitions = slices.Grow(f.asked, n), slices.Grow(f.outs, n), slices.Grow(f.req.Partitions, n)
		name, code := f.nameOf(ctx, t)
		outs := make([]kmsg.FetchResponseTopicPartition, n)
		f.names[i], f.resp.Topics[i] = name, kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID, Partitions: outs}
		for j, p := range t.Partitions {
			if outs[j] = failedPartition(p.Partition, code); code != 0 {
				f.req.Wait = 0
				continue
			}
			at := position{partitionKey{name, p.Partition}, p.FetchOffset, q.IsolationLevel}
			offset, ok := gaps[at]
			if !ok {
				offset = p.FetchOffset
			}
			f.asked, f.outs = append(f.asked, at), append(f.outs, &outs[j])
			f.req.Partitions = append(f.req.Partitions, broker.DirectPartition{
				Target: broker.Target{Topic: name, Partition: p.Partition, LeaderEpoch: p.CurrentLeaderEpoch},
				Offset: offset, MaxBytes: int(p.PartitionMaxBytes),
			})
		}
	}
}

func failedPartition(number int32, code int16) kmsg.FetchResponseTopicPartition {
	out := kmsg.NewFetchResponseTopicPartition()
	out.Partition, out.ErrorCode, out.HighWatermark, out.RecordBatches = number, code, -1, []byte{}
	return out
}

func (f *fetching) nameOf(ctx context.Context, t kmsg.FetchRequestTopic) (name string, code int16) {
	if f.q.Version < minFetchTopicIDs {
		return t.Topic, 0
	}
	name, err := f.topology.NameOf(ctx, t.TopicID)
	if errcode.Is(err, errcode.UnknownTopicOrPartition) {
		return "", kerr.UnknownTopicID.Code
	}
	return name, readCodes.Of(err)
}

// recheckIDs discards what was read under a name that has passed to another topic during the request.
func (f *fetching) recheckIDs(ctx context.Context) {
	for i, t := range f.q.Topics {
		if f.names[i] == "" {
			continue
		}
		if _, code := f.nameOf(ctx, t); code != 0 {
			for j, p := range t.Partitions {
				out := &f.resp.Topics[i].Partitions[j]
				*out = failedPartition(p.Partition, code)
				delete(f.resp.files, out)
			}
		}
	}
}

func (f *fetching) fill(i int, s broker.Slice) {
	out := f.outs[i]
	if s.Err != nil {
		out.ErrorCode = readCode(s.Err, f.req.Partitions[i].LeaderEpoch, s.LeaderEpoch)
		if out.ErrorCode == kerr.KafkaStorageError.Code && f.q.Version < minFetchStorageError {
			out.ErrorCode = kerr.NotLeaderForPartition.Code
		}
		return
	}
	out.HighWatermark, out.LastStableOffset, out.LogStartOffset = s.End, s.Stable, s.LogStart
	if !f.req.Uncommitted { // aborted records have been removed
		out.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	}
	if s.Spans != nil { // they end without a gap
		if f.resp.files == nil {
			f.resp.files = map[*kmsg.FetchResponseTopicPartition]wire.Segment{}
		}
		f.resp.files[out] = wire.Segment{File: s.Spans, FileSize: s.Size()}
		return
	}
	if len(s.Batches) > 0 {
		out.RecordBatches = s.Batches
	}
	f.closeGap(i, s)
}
