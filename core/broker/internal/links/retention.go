package links

import (
	"context"
	"fmt"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker/internal/fetch"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// A source deletes whole segments, so it has records beyond its limits, and its groups can still read them. The same limits
// would delete those records as soon as the copy is promoted. Retention is therefore suspended until all readers have them.

// suspendRetention returns metadata.PromoteTopics.Unread.
func (p *Promotion) suspendRetention(ctx context.Context) map[string][]int64 {
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	s, unread := p.service, map[string][]int64{}
	all := s.newReaders(ctx)
	for _, old := range p.Topics {
		t := s.Topics.Meta.Image().TopicByID(old.ID) // the last survey may have changed its limits
		if t == nil || old.Link.KeepsRecords {
			continue
		}
		ends, _ := s.offsets(ctx, t, fetch.OffsetLatest) // an unknown end covers all offsets
		lags, err := s.hasExpiredUnread(ctx, t, ends, all)
		problem := fmt.Sprintf("a group, queue, derivation or sink has not read records of topic %s that are beyond its retention", t.Name)
		if err != nil {
			problem = fmt.Sprintf("a reader may not have read records of topic %s that are beyond its retention (%v)", t.Name, err)
		}
		if lags || err != nil {
			unread[t.Name] = ends
			p.warn("%s; retention is suspended until the readers catch up or are deleted, or you change the retention", problem)
		}
	}
	return unread
}

// resumeRetention ends the suspensions that no reader needs any more. After a failure, the next call retries. A
// suspension has no time limit, which would only postpone the loss.
func (s *Service) resumeRetention(ctx context.Context, topics []*metadata.Topic) {
	all := s.newReaders(ctx)
	for _, t := range topics {
		if lags, err := s.hasExpiredUnread(ctx, t, t.Promotion.Unread, all); !lags && err == nil {
			_, _ = s.Topics.Changes.Propose(ctx, metadata.AlterPromotion{Topic: t.ID, Generation: t.Promotion.Generation, ResumeRetention: true})
		}
	}
}

// hasExpiredUnread reports whether retention could delete a record before ends that a reader has yet to read.
func (s *Service) hasExpiredUnread(ctx context.Context, t *metadata.Topic, ends []int64, all readers) (bool, error) {
	config, err := metadata.ParseExtendedConfig(t.Config)
	if err != nil || config.Cleanup == metadata.CleanupCompact || config.Retention < 0 && config.RetentionBytes < 0 {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	slowest, err := all.slowest(ctx, t)
	if err != nil || slowest == nil {
		return false, err
	}
	described, err := s.Topics.Topic(ctx, t.Name)
	if err != nil {
		return false, err
	}
	for number, p := range described.State[:min(len(described.State), len(ends))] {
		spec := fetch.OffsetSpec{At: fetch.OffsetEarliest}
		if config.RetentionBytes > 0 && (p.State != api.PartitionServing || p.SizeBytes+p.Tier.RemoteBytes > config.RetentionBytes) {
			spec.At = fetch.OffsetLatest
		} else if config.Retention > 0 {
			spec = fetch.OffsetSpec{At: fetch.OffsetAtTime, Time: time.Now().Add(-config.Retention)}
		}
		expired, err := s.Validator.Reader.ResolveOffset(ctx, t.Name, p.Partition, spec)
		if err != nil {
			return false, err
		}
		if found, err := s.hasRecords(ctx, t, p.Partition, max(slowest[number], p.LogStartOffset), min(expired, ends[number])); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// hasRecords reports whether a range of offsets is more than a gap. A Kafka group's last commit can precede a marker.
func (s *Service) hasRecords(ctx context.Context, t *metadata.Topic, number int32, from, to int64) (bool, error) {
	if from >= to {
		return false, nil
	}
	wanted := fetch.FetchPartition{Topic: t.Name, Partition: number, Offset: from, MaxBytes: 16 << 10}
	response, err := s.Validator.Reader.FetchUncounted(ctx, fetch.FetchRequest{Partitions: []fetch.FetchPartition{wanted}})
	if err != nil {
		return false, err
	}
	defer response.Release()
	p := &response.Partitions[0]
	if p.Err != nil {
		return false, p.Err
	}
	if len(p.Batches) > 0 {
		return record.Batch(p.Batches).BaseOffset() < to, nil
	}
	return p.NextOffset < to, nil
}
