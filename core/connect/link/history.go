package link

import (
	"context"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/metadata"
)

// omittedHistory returns the log start offset of each partition that begins after its original. That results from start_from,
// even if it has been changed since, and from local retention.
func (l *Link) omittedHistory(ctx context.Context, t *metadata.Topic) (map[int32]int64, error) {
	if _, ok := l.wholeTopics.Load(t.ID); ok {
		return nil, nil
	}
	states, err := l.Local.Partitions(ctx, t.Name) // first, because the source's log start offsets advance earlier
	if err != nil {
		return nil, err
	}
	omitted, epochs := map[int32]int64{}, map[target]int32{}
	staysWhole := l.Spec.StartFrom == metadata.StartEarliest && !l.Spec.KeepRecords
	for _, p := range states {
		staysWhole = staysWhole && p.State == api.PartitionServing
		if p.LogStartOffset > 0 {
			omitted[p.Partition], epochs[target{t.Name, p.Partition}] = p.LogStartOffset, noEpoch
		}
	}
	if len(epochs) > 0 {
		for p, start := range listOffsets(ctx, l.source.client, epochs, earliest) {
			if start.err == nil && start.offset >= omitted[p.number] {
				delete(omitted, p.number)
			}
		}
	}
	if staysWhole && len(omitted) == 0 {
		l.wholeTopics.Store(t.ID, true)
	}
	return omitted, nil
}

// checkStart refuses to move start_from back while a copy lacks history, because a log cannot grow at its start.
func (l *Link) checkStart(ctx context.Context, old api.LinkSpec) error {
	before, _ := startTime(old) // Prepare has checked both
	after, _ := startTime(l.Spec)
	if !after.Before(before) {
		return nil
	}
	for _, t := range (metadata.Connectors{Image: l.Local.Image()}).LinkedTopics(l.ID) {
		omitted, err := l.omittedHistory(ctx, t)
		if err != nil {
			return err
		}
		if len(omitted) > 0 {
			return invalid("start_from cannot move back, because topic %s would still lack its earlier records; "+
				"keep %s, or pause the link and delete the topic first", t.Name, old.StartFrom)
		}
	}
	return nil
}
