package link

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// A source can lose records and give their offsets to others: after an unclean election, a power loss or a restore.
// Copying on would mix two histories. Whenever a cursor begins or has failed, it therefore checks three things:
//
//  1. The source's log does not end before the local one.
//  2. The leader epoch of the last copied offset reaches the local end at the source (KIP-320).
//  3. The last copied record is unchanged (the phase probing). A restored source can repeat an epoch.

// sourceLog is what the leader of a partition reports about its log.
type sourceLog struct {
	start, end, atTime listed
	epoch              epochEnd
}

// epochEnd is the greatest leader epoch up to the one that was asked for, and the offset at which it ends.
type epochEnd struct {
	epoch int32
	listed
	offered bool // false if the partition has no epochs, or the source withholds them
}

// open compares the local logs with the source's. It returns the cursors that can fetch.
func (f *fetcher) open(ctx context.Context, cursors []*cursor) []*cursor {
	cursors = f.each(ctx, cursors, func(cur *cursor) (err error) {
		bounds, text := cur.Log.State()
		cur.end, cur.fresh = bounds.HighWatermark, text == "" && bounds.HighWatermark == 0
		if cur.note, err = parseNote(text); err != nil {
			return err
		}
		return f.adopt(ctx, cur, bounds.LogStart)
	})
	if len(cursors) == 0 {
		return nil
	}
	epochs, anyFresh := map[target]int32{}, false
	for _, cur := range cursors {
		epochs[cur.target], anyFresh = cur.leader.epoch, anyFresh || cur.fresh
	}
	// In this order: a record that arrives after the lookup by time is beyond the end that was listed before it.
	starts, ends := listOffsets(ctx, f.broker, epochs, earliest), listOffsets(ctx, f.broker, epochs, latest)
	var atTimes map[target]listed
	if at, _ := startTime(f.Spec); anyFresh && !at.IsZero() {
		atTimes = listOffsets(ctx, f.broker, epochs, at.UnixMilli())
	}
	epochEnds, now := f.epochEnds(ctx, cursors), time.Now()
	return f.each(ctx, cursors, func(cur *cursor) error {
		s := sourceLog{starts[cur.target], ends[cur.target], atTimes[cur.target], epochEnds[cur.target]}
		t, err := f.topic(f.Local.Image(), cur.TopicID)
		if err = cmp.Or(err, s.start.err, s.end.err); err != nil {
			return err
		}
		f.Board.setSourceEnd(cur.Partition, s.end.offset, now)
		if cur.fresh {
			return f.begin(ctx, cur, s, compacted(t))
		}
		cur.rested = outlastsTombstones(t, cur.note, cur.end)
		return f.resume(ctx, cur, s, compacted(t))
	})
}

func compacted(t *metadata.Topic) bool {
	config, err := metadata.ParseExtendedConfig(t.Config)
	return err == nil && config.Cleanup != metadata.CleanupDelete
}

// outlastsTombstones reports whether the source can have written and removed a tombstone since the last append to a log. The
// records that a failback has kept are as of the promotion.
func outlastsTombstones(t *metadata.Topic, n note, end int64) bool {
	at := n.At
	if n.Last < 0 {
		if at = n.Failback; at == 0 || end <= n.Begin {
			return false
		}
	}
	config, err := metadata.ParseExtendedConfig(t.Config)
	return err == nil && tombstonesExpire(config, time.UnixMilli(at))
}

// tombstonesExpire reports whether a topic can have removed a tombstone that was written after a time.
func tombstonesExpire(c metadata.TopicConfig, after time.Time) bool {
	return c.Cleanup != metadata.CleanupDelete && time.Since(after) > c.TombstoneRetention
}

// begin decides where a new copy starts. A compacted topic would lack keys if it started at a time.
func (f *fetcher) begin(ctx context.Context, cur *cursor, s sourceLog, compacted bool) error {
	n := cur.note
	switch n.Begin = s.start.offset; {
	case compacted:
	case s.atTime.err != nil:
		return s.atTime.err
	case s.atTime.offset < 0: // every record is older
		n.Begin = s.end.offset
	default:
		n.Begin = max(n.Begin, min(s.atTime.offset, s.end.offset))
	}
	cur.phase = copying
	return f.jump(ctx, cur, n.Begin, n)
}

func (f *fetcher) resume(ctx context.Context, cur *cursor, s sourceLog, compacted bool) error {
	if cur.leader.epoch != noEpoch && cur.leader.epoch < cur.note.Epoch { // a former leader may lack records
		return errcode.New(errcode.RemoteFailed,
			"the source reports leader epoch %d, but records of epoch %d were copied; it is out of date or was restored",
			cur.leader.epoch, cur.note.Epoch)
	}
	if s.end.offset < cur.end {
		return diverged("partition %d was truncated at the source: it ends at offset %d, but %d was copied",
			cur.number, s.end.offset, cur.end)
	}
	if s.start.offset > cur.end {
		f.Logger.Warn("the source deleted records before the link copied them",
			"partition", cur.name(), "from", cur.end, "to", s.start.offset)
		cur.phase = copying
		return f.jump(ctx, cur, s.start.offset, cur.note.skip(cur.end, s.start.offset))
	}
	if s.epoch.offered && s.start.offset < cur.end {
		if s.epoch.err != nil {
			return s.epoch.err
		}
		// A replica that was built from a compacted log may never have seen the epoch.
		lostEpoch := s.epoch.epoch < cur.note.Epoch && !compacted
		if lostEpoch {
			found, err := f.source.settingsOf(ctx, cur.topic)
			if err != nil {
				return err
			}
			lostEpoch = found.hidden == nil
		}
		if s.epoch.offset < cur.end || lostEpoch {
			return diverged("partition %d was truncated at the source: its leader epoch %d no longer reaches offset %d",
				cur.number, cur.note.Epoch, cur.end)
		}
	}
	if cur.phase = copying; cur.note.Last >= s.start.offset {
		cur.phase = probing
	}
	return nil
}

// jump moves the end of the log to an offset, without records.
func (f *fetcher) jump(ctx context.Context, cur *cursor, to int64, n note) error {
	if err := checkGap(cur.end, to); err != nil {
		return err
	}
	if err := f.append(ctx, cur, record.AppendGap(nil, to-cur.end), to, n); err != nil {
		return err
	}
	return f.trim(ctx, cur, to)
}

func hasEpoch(cur *cursor) bool { return cur.note.Epoch != noEpoch && cur.leader.epoch != noEpoch }

// epochEnds asks where the epochs of the cursors' notes end.
func (f *fetcher) epochEnds(ctx context.Context, cursors []*cursor) map[target]epochEnd {
	byTopic := map[string][]kmsg.OffsetForLeaderEpochRequestTopicPartition{}
	for _, cur := range cursors {
		if hasEpoch(cur) {
			byTopic[cur.topic] = append(byTopic[cur.topic], kmsg.OffsetForLeaderEpochRequestTopicPartition{
				Partition: cur.number, CurrentLeaderEpoch: cur.leader.epoch, LeaderEpoch: cur.note.Epoch,
			})
		}
	}
	if len(byTopic) == 0 {
		return nil
	}
	q := kmsg.NewPtrOffsetForLeaderEpochRequest()
	q.ReplicaID = -1 // a consumer
	for name, partitions := range byTopic {
		q.Topics = append(q.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name, Partitions: partitions})
	}
	response, err := ask[*kmsg.OffsetForLeaderEpochResponse](ctx, f.broker, q)
	if err != nil && lacksAPI(ctx, f.broker, kmsg.OffsetForLeaderEpoch) {
		return nil
	}
	found := map[target]epochEnd{}
	for _, cur := range cursors {
		found[cur.target] = epochEnd{listed: listed{err: cmp.Or(err, error(errOmitted))}, offered: hasEpoch(cur)}
	}
	if err != nil {
		return found
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			end := listed{p.EndOffset, refused("find a leader epoch", p.ErrorCode)}
			found[target{t.Topic, p.Partition}] = epochEnd{p.LeaderEpoch, end, !withheld(p.ErrorCode)}
		}
	}
	return found
}

// compare ends the phase probing once the response has the offset of the last copied record.
func (f *fetcher) compare(ctx context.Context, cur *cursor, c *converter) error {
	result, err := c.probe(ctx)
	if err != nil || result == probeUndecided {
		return err
	}
	t, err := f.topic(f.Local.Image(), cur.TopicID)
	if err != nil {
		return err
	}
	if result == probeDifferent || result == probeAbsent && !compacted(t) {
		// The results of a view change with its stages and tables. A topic with hidden settings may be compacted.
		found, err := f.source.settingsOf(ctx, cur.topic)
		if err != nil {
			return err
		}
		if !found.view && (found.hidden == nil || result == probeDifferent) {
			return diverged("partition %d was truncated at the source: it no longer has the record that was copied from offset %d",
				cur.number, cur.note.Last)
		}
	}
	cur.phase = copying
	return nil
}
