package links

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/connect/link"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
)

// saveFor is how long one request copies stranded records.
const saveFor = 5 * time.Second

var errSaveUnfinished = errors.New("the time of the request is over")

// Save copies the stranded records of a promoted topic into a new topic, at the source's offsets.
func (s *Service) Save(ctx context.Context, name string, request api.LinkSave) (_ *api.LinkSaved, err error) {
	if err := cmp.Or(catalog.RefuseInternal(request.Into), s.Topics.Fresh.Refresh(ctx)); err != nil {
		return nil, err
	}
	in, err := s.Connectors.Open(ctx, api.KindLink, name)
	if err != nil {
		return nil, err
	}
	defer func() { err = in.Secrets.ScrubError(err) }()
	t := s.Topics.Meta.Image().Topic(request.Topic)
	if t == nil || t.PromotedFrom != in.Connector.ID || t.Promotion == nil {
		return nil, errcode.New(errcode.InvalidRequest, "link %s has not promoted a topic %.255q, or did so below format version 19",
			name, request.Topic)
	}
	if err := s.Connectors.Rules.CheckCreator(in.Connector); err != nil {
		return nil, err
	}
	l, err := s.connect(in)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	original, err := l.Original(ctx, t)
	if err != nil {
		return nil, err
	}
	ranges, err := s.strandedRanges(ctx, name, t, original)
	if err != nil {
		return nil, err
	}
	purpose := fmt.Sprintf("%s (stranded records of topic %d)", t.Name, t.ID)
	into, err := s.createSaved(ctx, t, metadata.CreateTopic{Name: request.Into, Partitions: int32(len(ranges)), Restoring: purpose})
	if err != nil {
		return nil, err
	}
	return (&filler{Service: s, topic: into}).saveStranded(ctx, t, original, ranges)
}

// strandedRanges returns the offsets to save, by partition of the source. original may be nil.
func (s *Service) strandedRanges(ctx context.Context, name string, t *metadata.Topic, original *link.Original) ([]api.OffsetRange, error) {
	status, err := s.status(ctx, name)
	if err != nil {
		return nil, err
	}
	counted := slices.DeleteFunc(status.Stranded, func(r api.StrandedRecords) bool {
		return r.Topic != t.Name || original == nil || int(r.Partition) >= len(original.Ends())
	})
	if len(counted) == 0 {
		return nil, errcode.New(errcode.InvalidRequest,
			"link %s has found no stranded records of topic %s; retry when its status shows some", name, t.Name)
	}
	ranges := make([]api.OffsetRange, len(original.Ends()))
	for _, r := range counted {
		ranges[r.Partition] = api.OffsetRange{From: r.From, To: original.Ends()[r.Partition]}
	}
	return ranges, nil
}

func (f *filler) saveStranded(ctx context.Context, t *metadata.Topic, original *link.Original, ranges []api.OffsetRange) (*api.LinkSaved, error) {
	deadline := time.Now().Add(saveFor)
	ends, err := f.run(ctx, ranges, func(int64) error {
		if f.records > 0 && time.Now().After(deadline) {
			return errSaveUnfinished
		}
		return original.Copy(ctx, f.number, f.end, func(s link.Span) error { return f.append(ctx, s) })
	})
	if errors.Is(err, errSaveUnfinished) {
		return &api.LinkSaved{Records: f.records}, nil
	}
	if err != nil {
		return nil, err
	}
	for number := range ends {
		ends[number] = max(ends[number], link.SavedEnd(t, int32(number)))
	}
	if _, err := f.Topics.Changes.Serve(ctx, metadata.AlterPromotion{Topic: t.ID, Generation: t.Promotion.Generation, Saved: ends}, ""); err != nil {
		return nil, err
	}
	return &api.LinkSaved{Records: f.records, Complete: true}, nil
}
