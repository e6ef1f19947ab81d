package deadletter

import (
	"context"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/connect/sink"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// SinkPrefix begins the destination of a replay to a sink. No topic name contains a colon.
const SinkPrefix = "sink:"

// Sink is the destination of a replay that returns dead letters to the sink that wrote them.
type Sink struct {
	*metadata.Connector
	// Send fails with INVALID_RECORD if the replay can continue with the next record.
	Send func(context.Context, *sink.Record) error
}

// Redeliver is Replay for a sink. Concurrent or interrupted replays can send a dead letter twice, with the same id.
func (p Partition) Redeliver(ctx context.Context, request api.Replay, to Sink) (*api.ReplayResult, error) {
	if err := p.validate(request); err != nil {
		return nil, err
	}
	if request.FromStage != nil || request.Source != "" {
		return nil, errcode.New(errcode.InvalidRequest, "source and from_stage do not apply to a sink; remove them")
	}
	return p.run(ctx, request, &to)
}

func (r *replay) redeliver(ctx context.Context, l letter) (api.ReplayedLetter, error) {
	// An earlier sink of the same name may have read a topic that this destination must not get.
	if l.cause.Sink != r.sink.Name || !slices.Contains(r.sink.Reads, l.cause.Topic) {
		return api.ReplayedLetter{Outcome: api.ReplaySkipped, Message: "not a dead letter of this sink"}, nil
	}
	if l.withheld {
		return api.ReplayedLetter{}, refuseWithheld(l)
	}
	id := fmt.Sprintf("%d_%d_%d", r.marks.topic.ID, r.Number, l.offset)
	if r.Again {
		id += fmt.Sprintf("_%x", r.ID)
	} else if done, err := r.marks.destinations(ctx, l.offset); err != nil || slices.Contains(done, r.Destination) {
		return api.ReplayedLetter{Outcome: api.ReplayDuplicate}, err
	}
	if err := r.sink.Send(ctx, &sink.Record{Record: l.Record, Partition: l.cause.Partition, Offset: l.cause.Offset, Letter: id}); err != nil {
		return api.ReplayedLetter{}, err
	}
	r.marks.add(l.offset, firstSinkMark+metadata.TopicID(r.sink.ID))
	return api.ReplayedLetter{Outcome: api.ReplayStored}, nil
}
