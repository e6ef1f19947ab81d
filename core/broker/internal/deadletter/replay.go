package deadletter

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// replayFor is how long a request starts new writes, so that it responds before a client times out.
const replayFor = 2 * time.Second

var validID = regexp.MustCompile(`^[\w.-]{1,64}$`)

// replay is one request.
type replay struct {
	Partition
	api.Replay
	sink    *Sink // nil if the destination is a topic
	marks   *marks
	loaded  map[uint64]*transform.Pipeline // by derivation id
	allowed map[string]error               // results of permission checks, so that a denial is audited once
	doubled map[string][]flow.Node         // results of doubledBy
}

// Replay writes the first page of a range of dead letters, and marks them. The writes are sequential to preserve order.
//
// The marks follow the writes. Each write has an idempotency key that stands for the dead letter and its destination,
// which prevents duplicates from concurrent replays, and after a crash between the two steps.
func (p Partition) Replay(ctx context.Context, request api.Replay) (*api.ReplayResult, error) {
	if err := p.validate(request); err != nil {
		return nil, err
	}
	if _, err := p.Broker.Topic(ctx, request.Destination); err != nil { // also refreshes the metadata
		return nil, err
	}
	return p.run(ctx, request, nil)
}

func (p Partition) run(ctx context.Context, request api.Replay, to *Sink) (*api.ReplayResult, error) {
	marks, err := p.marks()
	if err != nil {
		return nil, err
	}
	read, err := p.read(ctx, request.Offset, int(min(request.EndOffset-request.Offset, maxPageRecords)))
	if err != nil {
		return nil, err
	}
	if request.EndOffset > read.highWatermark { // the range could otherwise include the replay's own dead letters
		return nil, errcode.New(errcode.OffsetOutOfRange, "end_offset %d is beyond the high watermark %d of %s/%d",
			request.EndOffset, read.highWatermark, p.Topic, p.Number).With("high_watermark", read.highWatermark)
	}
	r := replay{
		Partition: p, Replay: request, sink: to, marks: marks, loaded: map[uint64]*transform.Pipeline{}, allowed: map[string]error{},
		doubled: map[string][]flow.Node{},
	}
	defer r.close()
	result, err := r.page(ctx, read)
	if err != nil {
		return nil, err
	}
	if err := marks.save(context.WithoutCancel(ctx)); err != nil {
		return nil, errcode.From(err).Reword(
			"the dead letters of %s/%d were replayed but not marked; repeat the request: %w", p.Topic, p.Number, err)
	}
	return result, nil
}

func (r *replay) close() {
	for _, p := range r.loaded {
		p.Release()
	}
}

// page fails only if it has replayed nothing.
func (r *replay) page(ctx context.Context, read *page) (*api.ReplayResult, error) {
	result := &api.ReplayResult{Results: []api.ReplayedLetter{}, NextOffset: min(read.next, r.EndOffset)}
	began := time.Now()
	for i, l := range read.letters {
		if l.offset >= r.EndOffset || i > 0 && time.Since(began) > replayFor {
			result.NextOffset = min(l.offset, r.EndOffset)
			break
		}
		replayed, err := r.one(ctx, l)
		if errcode.Is(err, errcode.InvalidRecord) || errcode.Is(err, errcode.MessageTooLarge) {
			replayed, err = api.ReplayedLetter{Outcome: api.ReplayRejected, Message: errcode.From(err).Detail}, nil
		}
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
	case r.FromStage != nil && *r.FromStage < 0:
		return errcode.New(errcode.InvalidRequest, "from_stage must not be negative")
	}
	return nil
}

// one replays a dead letter. INVALID_RECORD and MESSAGE_TOO_LARGE refuse only that letter.
func (r *replay) one(ctx context.Context, l letter) (api.ReplayedLetter, error) {
	if l.cause == nil {
		return api.ReplayedLetter{Outcome: api.ReplaySkipped, Message: "not a dead letter"}, nil
	}
	if r.sink != nil {
		return r.redeliver(ctx, l)
	}
	image := r.Writer.Image()
	origins := derivationsOf(image, l, r.Topic)
	if !r.selects(l, origins) {
		return api.ReplayedLetter{Outcome: api.ReplaySkipped, Message: fmt.Sprintf("its source is %.255q", l.cause.Topic)}, nil
	}
	to, err := r.route(image, l, origins)
	if err != nil {
		return api.ReplayedLetter{}, err
	}
	if done, err := r.replayed(ctx, l, to, origins); done || err != nil {
		return api.ReplayedLetter{Outcome: api.ReplayDuplicate}, err
	}
	write, err := r.plan(ctx, image, l, to)
	if err != nil {
		return api.ReplayedLetter{}, err
	}
	write.Key = fmt.Sprintf("%d/%d/%d/%d", r.marks.topic.ID, r.Number, l.offset, to.topic.ID)
	if r.Again {
		write.Key += "/" + r.ID
	}
	replayed, err := r.Caller.Write(ctx, write)
	if err == nil {
		r.marks.add(l.offset, to.topic.ID)
		replayed.FromStage = write.From
	}
	return replayed, err
}

// selects reports whether the request covers a dead letter. Without a source, it covers those from the destination
// and from the derivations that write to the destination.
func (r *replay) selects(l letter, origins []*metadata.Derivation) bool {
	if r.Source != "" {
		return r.Source == api.AnySource || r.Source == l.cause.Topic
	}
	return l.cause.Topic == r.Destination ||
		slices.ContainsFunc(origins, func(d *metadata.Derivation) bool { return d.Output == r.Destination })
}

// replayed reports whether a dead letter must be left out because an earlier replay took it to the same place. A
// derivation's source and output are one place, because records flow from one to the other.
func (r *replay) replayed(ctx context.Context, l letter, to route, origins []*metadata.Derivation) (bool, error) {
	if r.Again {
		return false, nil
	}
	done, err := r.marks.destinations(ctx, l.offset)
	same := []string{to.topic.Name}
	for _, d := range origins {
		if d.Reads(to.topic.Name) || to.topic.Name == d.Output {
			same = append(append(same, d.Sources()...), d.Output)
		}
	}
	return slices.ContainsFunc(done, func(topic string) bool { return slices.Contains(same, topic) }), err
}
