package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/log"
)

// ErrIncomplete means that a backup lacks records, because the cluster could not read them from its tier store.
var ErrIncomplete = errors.New("the backup is incomplete")

// Missing is a range of offsets, [From, To), whose records a backup lacks.
type Missing struct {
	From   int64  `json:"from"`
	To     int64  `json:"to"`
	Reason string `json:"reason"`
}

// IncompleteTopics lists the topics with missing records.
func (m *Manifest) IncompleteTopics() (topics []string) {
	for _, p := range m.Partitions {
		if len(p.Missing) > 0 {
			topics = append(topics, p.Topic)
		}
	}
	return slices.Compact(topics)
}

// Incomplete returns nil, or an ErrIncomplete that names each topic with missing records.
func (m *Manifest) Incomplete() error {
	var lines []string
	for _, topic := range m.IncompleteTopics() {
		var ranges []string
		reason := ""
		for _, p := range m.only(topic).Partitions {
			for _, gap := range p.Missing {
				ranges = append(ranges, fmt.Sprintf("%d to %d of partition %d", gap.From, gap.To-1, p.Number))
				reason = cmp.Or(reason, gap.Reason)
			}
		}
		if shown := 4; len(ranges) > shown {
			ranges = append(ranges[:shown], fmt.Sprintf("and %d more ranges", len(ranges)-shown))
		}
		lines = append(lines, fmt.Sprintf("topic %s lacks offsets %s (%s)", topic, strings.Join(ranges, ", "), reason))
	}
	if lines == nil {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrIncomplete, strings.Join(lines, "; "))
}

// only returns the part of a backup that a topic needs.
func (m *Manifest) only(topic string) *Manifest {
	part := *m
	part.Modules, part.Partitions = nil, nil
	for _, p := range m.Partitions {
		if p.Topic == topic {
			part.Partitions = append(part.Partitions, p)
		}
	}
	return &part
}

// filled returns the partition with a chunk without a Blob for each missing range. readChunk turns it into a gap.
func (p *Partition) filled() *Partition {
	if len(p.Missing) == 0 {
		return p
	}
	whole := *p
	whole.Chunks, whole.Missing = slices.Clone(p.Chunks), nil
	for _, gap := range p.Missing {
		whole.Chunks = append(whole.Chunks, Chunk{From: gap.From, To: gap.To})
	}
	slices.SortStableFunc(whole.Chunks, func(a, b Chunk) int { return cmp.Compare(a.From, b.From) })
	before := Chunk{LastTerm: 1, LastAppendedAt: math.MinInt64}
	for n := range whole.Chunks {
		k := &whole.Chunks[n]
		if k.Blob == (Blob{}) {
			k.LastTerm, k.LastAppendedAt = before.LastTerm, before.LastAppendedAt
		}
		before = *k
	}
	return &whole
}

// readChunk is read for a chunk of Partition.filled.
func (r *Repository) readChunk(ctx context.Context, dst []byte, k Chunk) ([]byte, error) {
	if k.Blob != (Blob{}) {
		return r.read(ctx, dst, k.Blob)
	}
	return log.AppendExported(dst[:0], log.Exported{
		BaseOffset: k.From, NextOffset: k.To, Term: k.LastTerm, AppendedAt: k.LastAppendedAt,
		Data: appendGap(nil, k.From, k.To, int32(k.LastTerm)),
	}), nil
}

// appendGap appends batches without records that span [from, to).
func appendGap(dst []byte, from, to int64, leaderEpoch int32) []byte {
	had := len(dst)
	dst = record.AppendGap(dst, to-from)
	for header := range slices.Chunk(dst[had:], record.HeaderSize) {
		b := record.Batch(header)
		b.SetBaseOffset(from)
		b.SetLeaderEpoch(leaderEpoch)
		from = b.NextOffset()
	}
	return dst
}

// shortfall is what the backups that a prune keeps of one history lack.
type shortfall struct {
	topics map[uint64]bool // ids of which no kept backup is complete
	ranges []missingRange  // that no kept backup has
}

type missingRange struct {
	topic    uint64
	number   int32
	from, to int64
}

func shortfallOf(kept []*Manifest) *shortfall {
	s := &shortfall{topics: map[uint64]bool{}}
	for _, m := range kept {
		for _, p := range m.Partitions {
			for _, gap := range p.Missing {
				s.topics[p.TopicID] = true
				s.ranges = append(s.ranges, missingRange{p.TopicID, p.Number, gap.From, gap.To})
			}
		}
	}
	for _, m := range kept {
		s.reduce(m)
	}
	return s
}

func (s *shortfall) empty() bool { return len(s.topics)+len(s.ranges) == 0 }

// reduce removes what a backup has, and returns the topics of that.
func (s *shortfall) reduce(m *Manifest) (topics []string) {
	incomplete := m.IncompleteTopics()
	for _, p := range m.Partitions {
		if s.topics[p.TopicID] && !slices.Contains(incomplete, p.Topic) {
			delete(s.topics, p.TopicID)
			topics = append(topics, p.Topic)
		}
		if s.subtract(&p) {
			topics = append(topics, p.Topic)
		}
	}
	return slices.Compact(topics)
}

// subtract removes the offsets of a partition's chunks from the ranges, and reports whether there were any.
func (s *shortfall) subtract(p *Partition) (found bool) {
	var rest []missingRange
	for _, r := range s.ranges {
		if r.topic == p.TopicID && r.number == p.Number {
			for _, k := range p.Chunks {
				if k.To <= r.from || k.From >= r.to || r.from >= r.to {
					continue
				}
				if k.From > r.from {
					rest = append(rest, missingRange{r.topic, r.number, r.from, k.From})
				}
				r.from, found = k.To, true
			}
		}
		if r.from < r.to {
			rest = append(rest, r)
		}
	}
	s.ranges = rest
	return found
}
