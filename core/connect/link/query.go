package link

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/stream/linkquery"
)

// probeTimeout bounds Link.Depends. A question that returns to a cluster can wait behind itself on a connection.
const probeTimeout = 3 * time.Second

// queried is what the leaders of a topic's original have responded.
type queried struct {
	original *sourceTopic
	ends     []int64            // high watermarks, by partition
	answers  []linkquery.Answer // of the leaders that understand the question
	partial  bool               // a leader does not
}

// query lists the high watermarks of the originals of some linked topics, after their leaders have answered a question.
func (l *Link) query(ctx context.Context, topics []*metadata.Topic, q *linkquery.Question) (map[string]*queried, error) {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	found, err := l.source.describe(ctx, names)
	if err != nil {
		return nil, err
	}
	results, byLeader := map[string]*queried{}, map[int32]map[target]int32{}
	for _, t := range topics {
		original, err := found.original(t)
		if err != nil {
			return nil, fmt.Errorf("topic %s: %w", t.Name, err)
		}
		results[t.Name] = &queried{original: original, ends: make([]int64, len(original.leaders))}
		for number, at := range original.leaders {
			if byLeader[at.broker] == nil {
				byLeader[at.broker] = map[target]int32{}
			}
			byLeader[at.broker][target{t.Name, int32(number)}] = at.epoch
		}
	}
	for broker, epochs := range byLeader {
		to := &questioner{to: l.source.client.broker(broker), question: q}
		listed := listOffsets(ctx, to, epochs, latest)
		for p := range epochs {
			if err := listed[p].err; err != nil {
				return nil, fmt.Errorf("partition %s/%d: %w", p.topic, p.number, err)
			}
			r := results[p.topic]
			r.ends[p.number], r.partial = listed[p].offset, r.partial || to.answers[p.topic] == nil
		}
		for name, text := range to.answers {
			if r := results[name]; r != nil {
				if err := r.add(text); err != nil {
					return nil, fmt.Errorf("topic %s: %w", name, err)
				}
			}
		}
	}
	return results, nil
}

func (r *queried) add(text []byte) error {
	var a linkquery.Answer
	if err := json.Unmarshal(text, &a); err != nil {
		return errcode.New(errcode.RemoteFailed, "the source's description of its flow is malformed: %w", err)
	}
	if int(a.Partitions) > len(r.ends) {
		return refused("list the partitions that it has just added", kerr.LeaderNotAvailable.Code)
	}
	r.answers = append(r.answers, a)
	return nil
}

// questioner adds a question, unless that is nil, to each topic of one ListOffsets request.
type questioner struct {
	to       kmsg.Requestor
	question *linkquery.Question
	answers  map[string][]byte // by topic; set by a successful request
}

// Request implements kmsg.Requestor.
func (q *questioner) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	if q.question == nil {
		return q.to.Request(ctx, request)
	}
	text, _ := json.Marshal(q.question) // plain fields
	topics := request.(*kmsg.ListOffsetsRequest).Topics
	for i := range topics {
		topics[i].UnknownTags.Set(linkquery.Tag, text)
	}
	response, err := q.to.Request(ctx, request)
	if listed, ok := response.(*kmsg.ListOffsetsResponse); ok && err == nil {
		q.answers = map[string][]byte{}
		for i := range listed.Topics {
			if text := linkquery.Tagged(&listed.Topics[i].UnknownTags); text != nil {
				q.answers[listed.Topics[i].Topic] = text
			}
		}
	}
	return response, err
}

// Ends returns the high watermarks of the originals of some linked topics, by partition.
func (l *Link) Ends(ctx context.Context, topics []*metadata.Topic) (map[string][]int64, error) {
	ends, _, err := l.FilledEnds(ctx, topics, nil)
	return ends, err
}

// FilledEnds is Ends with a question. A Wasmill source can answer that it still waits for a filler, and the ends are then nil.
func (l *Link) FilledEnds(ctx context.Context, topics []*metadata.Topic, q *linkquery.Question) (map[string][]int64, *linkquery.Filler, error) {
	results, err := l.query(ctx, topics, q)
	if err != nil {
		return nil, nil, err
	}
	ends := map[string][]int64{}
	var behind *linkquery.Filler
	for name, r := range results {
		ends[name] = r.ends
		for _, a := range r.answers {
			if a.Behind != nil && (behind == nil || a.Behind.Stuck) {
				behind = a.Behind
			}
		}
	}
	if behind != nil {
		return nil, behind, nil
	}
	return ends, nil, nil
}

// Depends reports whether the source says that the original of a topic depends on the waiter's reader.
func (l *Link) Depends(ctx context.Context, t *metadata.Topic, w linkquery.Waiter) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	results, err := l.query(ctx, []*metadata.Topic{t}, &linkquery.Question{Probe: &w})
	return err == nil && len(results[t.Name].answers) > 0 && results[t.Name].answers[0].Depends
}
