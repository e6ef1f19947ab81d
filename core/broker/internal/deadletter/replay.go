package deadletter

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// replayFor is how long a request starts new writes, so that it responds before a client times out.
const replayFor = 2 * time.Second

var validID = regexp.MustCompile(`^[\w.-]{1,64}$`)

// Replay produces the first page of a range of dead letters to a topic.
//
// Each dead letter is a produce request with its own idempotency key. Its outcome is therefore unambiguous, and a
// resumed replay writes nothing twice, wherever its pages begin. The writes are sequential to preserve order.
func (p Partition) Replay(ctx context.Context, r api.Replay) (*api.ReplayResult, error) {
	if err := p.validate(r); err != nil {
		return nil, err
	}
	destination, err := p.Broker.Topic(ctx, r.Destination)
	if err != nil {
		return nil, err
	}
	read, err := p.read(ctx, r.Offset, int(min(r.EndOffset-r.Offset, maxPageRecords)))
	if err != nil {
		return nil, err
	}
	if r.EndOffset > read.highWatermark { // the range could otherwise include the replay's own dead letters
		return nil, errcode.New(errcode.OffsetOutOfRange, "end_offset %d is beyond the high watermark %d of %s/%d",
			r.EndOffset, read.highWatermark, p.Topic, p.Number).With("high_watermark", read.highWatermark)
	}
	result := &api.ReplayResult{Results: []api.ReplayedLetter{}, NextOffset: min(read.next, r.EndOffset)}
	began := time.Now()
	for i, l := range read.letters {
		if l.offset >= r.EndOffset || i > 0 && time.Since(began) > replayFor {
			result.NextOffset = min(l.offset, r.EndOffset)
			break
		}
		replayed, err := p.replayOne(ctx, r, l, destination.Partitions)
		if err != nil && i == 0 {
			return nil, err
		}
		if err != nil {
			e := errcode.From(err)
			result.NextOffset = l.offset
			result.Error = &api.Error{Code: e.Code, Name: e.Code.Info().Name, Detail: e.Detail, Retriable: e.Retriable()}
			break
		}
		replayed.Offset = l.offset
		result.Results = append(result.Results, replayed)
	}
	return result, nil
}

func (p Partition) validate(r api.Replay) error {
	switch {
	case !validID.MatchString(r.ID):
		return errcode.New(errcode.InvalidRequest, "id must have 1 to 64 letters, digits, dots, dashes or underscores")
	case r.Destination == "":
		return errcode.New(errcode.InvalidRequest, "destination is required")
	case r.Destination == p.Topic:
		return errcode.New(errcode.InvalidRequest, "cannot replay the dead letters of %q to the same topic", p.Topic)
	case r.Offset < 0 || r.EndOffset <= r.Offset:
		return errcode.New(errcode.InvalidRequest,
			"offset %d and end_offset %d are not a range; end_offset is required and exclusive", r.Offset, r.EndOffset)
	}
	return nil
}

// replayOne returns an error only if the replay must stop. A refusal of the record itself is an outcome.
func (p Partition) replayOne(ctx context.Context, r api.Replay, l letter, partitions int32) (api.ReplayedLetter, error) {
	if l.cause == nil {
		return api.ReplayedLetter{Outcome: api.ReplaySkipped, Message: "not a dead letter"}, nil
	}
	if source := cmp.Or(r.Source, r.Destination); source != api.AnySource && source != l.cause.Topic {
		return api.ReplayedLetter{Outcome: api.ReplaySkipped, Message: fmt.Sprintf("its source is %.255q", l.cause.Topic)}, nil
	}
	in := produce.InputRecord{Record: l.Record, Partition: request.AnyPartition}
	in.Timestamp = time.Now().UnixMilli() // the destination may refuse or expire an old one
	if l.cause.Topic == r.Destination && l.cause.Partition >= 0 && l.cause.Partition < partitions {
		in.Partition = l.cause.Partition // the producer may have its own partitioner
	}
	key := fmt.Sprintf("replay/%s/%s/%d/%d", r.ID, p.Topic, p.Number, l.offset)
	produced, err := p.Broker.ProduceOnce(ctx, r.Destination, key, []produce.InputRecord{in})
	switch {
	case errcode.Is(err, errcode.InvalidRecord), errcode.Is(err, errcode.MessageTooLarge):
		return api.ReplayedLetter{Outcome: api.ReplayRejected, Message: errcode.From(err).Detail}, nil
	case err != nil:
		return api.ReplayedLetter{}, err
	}
	return outcome(produced, p.Image()), nil
}

// outcome classifies the result of producing one record. If a pipeline splits the record, a failure of any part decides.
func outcome(produced *produce.ProduceResult, image *metadata.Image) api.ReplayedLetter {
	own := produced.Partitions[0]
	if own.Duplicate { // the verdicts are those of the current pipeline, and may not describe the original write
		return api.ReplayedLetter{Outcome: api.ReplayDuplicate}
	}
	out := api.ReplayedLetter{Outcome: api.ReplayDropped}
	if own.Count > 0 {
		out.Written = []api.ReplayedCopy{{Topic: produced.Topic, Partition: own.Partition, Offset: own.BaseOffset}}
	}
	dead := false
	for _, r := range produced.Routed {
		out.Written = append(out.Written, api.ReplayedCopy{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset})
		dead = dead || isDeadLetterTopic(image.Pipeline(produced.Topic), r.Topic)
	}
	switch {
	case len(produced.Rejected) > 0:
		out.Outcome, out.Message = api.ReplayRejected, produced.Rejected[0].Message
	case dead:
		out.Outcome = api.ReplayDeadLettered
	case own.Count > 0:
		out.Outcome = api.ReplayStored
	case len(produced.Routed) > 0:
		out.Outcome = api.ReplayRouted
	}
	return out
}

func isDeadLetterTopic(p *metadata.Pipeline, topic string) bool {
	uses := func(s metadata.Stage) bool { return s.DeadLetterTopic == topic }
	return p != nil && (slices.ContainsFunc(p.Stages, uses) ||
		p.Candidate.TakesRecords() && slices.ContainsFunc(p.Candidate.Stages, uses))
}
