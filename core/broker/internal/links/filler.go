package links

import (
	"context"
	"maps"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// Restorer fills the topics that have metadata.Topic.Restoring, on the leaders of their partitions.
type Restorer interface {
	Restore(ctx context.Context, topic uint64, number int32, batches []byte) (api.RestoredPartition, error)
	FinishRestore(ctx context.Context, topic uint64, c api.RestoreCompletion) (string, error)
}

const localFetchBytes = 1 << 20

// filler copies records into a closed topic at their offsets, one partition after another. The end of each log is its
// progress, so another filler can continue after a failure.
type filler struct {
	*Service
	topic   *metadata.Topic
	records int64
	bytes   int64
	// check, if set, can refuse what copyLocal has read.
	check func(context.Context, *fetch.FetchedPartition) error

	number int32 // the current partition
	end    int64 // of its log
}

// createSaved returns a closed topic for records of t, which keeps them without limit. It continues with the topic of an
// earlier call that had the same c.Restoring.
func (s *Service) createSaved(ctx context.Context, t *metadata.Topic, c metadata.CreateTopic) (*metadata.Topic, error) {
	if s.Topics.Meta.Image().Topic(c.Name) == nil {
		config := map[string]string{"retention.ms": "-1"}
		maps.Copy(config, c.Config)
		c.Config, c.Replication, c.Fed, c.Merged, c.Aliases = config, t.Replication, t.Fed, t.Merged, t.Aliases
		if err := s.Topics.CreatePlaced(ctx, metadata.Extend(c).(metadata.CreateTopic)); err != nil {
			return nil, err
		}
	}
	saved := s.Topics.Meta.Image().Topic(c.Name)
	if saved == nil || saved.Restoring != c.Restoring || saved.Partitions != c.Partitions {
		return nil, errcode.New(errcode.TopicAlreadyExists,
			"cannot save records of topic %s in %s, which exists; delete it when you no longer need its records", t.Name, c.Name)
	}
	return saved, nil
}

// run copies a range of offsets into each partition. read appends the spans that follow f.end; a partition ends early if it
// appends nothing. run then opens the topic, and returns the ends of its logs.
func (f *filler) run(ctx context.Context, ranges []api.OffsetRange, read func(to int64) error) (ends []int64, _ error) {
	var completion api.RestoreCompletion
	for number, r := range ranges {
		f.number = int32(number)
		bounds, err := f.Restorer.Restore(ctx, uint64(f.topic.ID), f.number, nil)
		if f.end = bounds.EndOffset; err == nil && r.From < r.To {
			err = f.skip(ctx, r.From)
		}
		for before := int64(-1); err == nil && r.From < r.To && before < f.end && f.end < r.To; {
			before = f.end
			err = read(r.To)
		}
		if err != nil {
			return nil, err
		}
		bounds = api.RestoredPartition{StartOffset: max(bounds.StartOffset, min(r.From, f.end)), EndOffset: f.end}
		completion.Partitions, ends = append(completion.Partitions, bounds), append(ends, f.end)
	}
	_, err := f.Restorer.FinishRestore(ctx, uint64(f.topic.ID), completion)
	return ends, err
}

func (f *filler) append(ctx context.Context, s link.Span) error {
	bounds, err := f.Restorer.Restore(ctx, uint64(f.topic.ID), f.number, s.Batches)
	if err != nil {
		return err
	}
	if bounds.EndOffset != s.To {
		return errcode.New(errcode.VersionConflict, "another request also fills topic %s; retry", f.topic.Name)
	}
	f.end, f.records, f.bytes = s.To, f.records+s.Records, f.bytes+int64(len(s.Batches))
	return nil
}

func (f *filler) skip(ctx context.Context, to int64) error {
	if to <= f.end {
		return nil
	}
	gap, err := link.Gap(f.end, to)
	if err != nil {
		return err
	}
	return f.append(ctx, gap)
}

// copyTopic copies a range of each partition of a local topic, no faster than the tier store takes the copy.
func (f *filler) copyTopic(ctx context.Context, from metadata.TopicID, starts, ends []int64) error {
	ranges := make([]api.OffsetRange, len(starts))
	for number := range ranges {
		ranges[number] = api.OffsetRange{From: starts[number], To: ends[number]}
	}
	uploads := newUploads(f.Service, f.topic)
	_, err := f.run(ctx, ranges, func(to int64) error {
		if err := uploads.await(ctx, f.bytes); err != nil {
			return err
		}
		return f.copyLocal(ctx, from, to)
	})
	return err
}

// copyLocal appends the next whole batches of a local topic that end at or before an offset. It appends nothing if they
// were deleted.
func (f *filler) copyLocal(ctx context.Context, id metadata.TopicID, to int64) error {
	from := f.Topics.Meta.Image().TopicByID(id)
	if from == nil {
		return nil
	}
	wanted := fetch.FetchPartition{Topic: from.Name, Partition: f.number, Offset: f.end, MaxBytes: localFetchBytes}
	response, err := f.Validator.Reader.FetchUncounted(ctx,
		fetch.WithEpochs(fetch.FetchRequest{Wait: time.Second, Partitions: []fetch.FetchPartition{wanted}}))
	if err != nil {
		return err
	}
	defer response.Release()
	p := &response.Partitions[0]
	switch read := fetch.EpochOf(p).TopicID; {
	case read != 0 && read != uint64(id):
		return fetch.ErrReplaced(p)
	case fetch.IsOutOfRange(p) && f.end < p.LogStartOffset:
		return nil
	case p.Err != nil:
		return p.Err
	case p.NextOffset <= f.end:
		return errcode.New(errcode.RequestTimedOut, "offset %d of %s/%d is not readable yet", f.end, from.Name, f.number)
	}
	if f.check != nil {
		if err := f.check(ctx, p); err != nil {
			return err
		}
	}
	size, next := 0, min(p.NextOffset, to)
	for b, err := range record.All(p.Batches) {
		if err != nil {
			return err
		}
		if b.NextOffset() > to {
			next = min(next, b.BaseOffset())
			break
		}
		size += len(b)
	}
	if err := link.Spans(ctx, f.Unpack, p.Batches[:size], f.end, func(s link.Span) error { return f.append(ctx, s) }); err != nil {
		return err
	}
	return f.skip(ctx, next)
}
