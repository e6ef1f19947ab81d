package admin

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/errcode/remedy"
	"github.com/wasmill/wasmill/core/metadata"
)

// SkipInView implements broker.Broker.SkipInView.
func (svc *Transforms) SkipInView(ctx context.Context, name string, skip api.ViewSkip) error {
	if err := svc.Fresh.Refresh(ctx); err != nil {
		return err
	}
	v := svc.Meta.Image().View(name)
	if v == nil {
		return remedy.ListViews.New(errcode.UnknownView, "there is no view %q", name)
	}
	topic, err := svc.Topics.Topic(ctx, v.Topic)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(topic.State, func(s api.PartitionState) bool { return s.Partition == skip.Partition })
	if at < 0 || skip.Offset < topic.State[at].LogStartOffset || skip.Offset >= topic.State[at].HighWatermark {
		return errcode.New(errcode.InvalidRequest, "view %s has no record at offset %d of partition %d; "+
			"'wasmill view get %[1]s' shows where it stops", name, skip.Offset, skip.Partition)
	}
	_, err = svc.Changes.Serve(ctx, metadata.SkipInView{
		Name: name, Expected: v.Version, Skip: metadata.ViewSkip(skip), LogStart: topic.State[at].LogStartOffset,
	}, "")
	return err
}
