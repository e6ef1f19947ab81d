package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
)

// position is a partition's state.
type position struct {
	Position
	start   string // where to begin, until the first answer has set Next
	notTill int64  // records before this time, in ms, are passed over until there is one that is not
	from    int64  // the time of the start, as in bound
	end     int64  // where reading ends, exclusive; known with the first answer

	confirmed bool // end follows from a leader's high watermark
}

// bound is a place in a log: where to start, or to end.
type bound struct {
	name   string // Earliest, Latest or a time; "" for an offset, or for none
	offset int64  // -1: none
	time   int64  // ms since 1970; math.MinInt64: none
}

// ErrStart is returned for a ConsumerOptions.Start or End that makes no sense.
var ErrStart = errors.New("invalid position in a topic")

// parseBound reads the ways to name a place.
func parseBound(text string) (bound, error) {
	b := bound{offset: -1, time: math.MinInt64}
	switch text {
	case "":
		return b, nil
	case Earliest, Latest:
		b.name = text
		return b, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		b.offset = n
		return b, nil
	}
	t, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return b, fmt.Errorf("%w: %q; use earliest, latest, an offset, or a time such as 2006-01-02T15:04:05Z", ErrStart, text)
	}
	b.name, b.time = text, t.UnixMilli()
	return b, nil
}

// open makes the positions of all partitions that are to be read.
func (k *Consumer) open(t *Topic, start bound) error {
	partitions := slices.Compact(slices.Sorted(slices.Values(k.o.Partitions)))
	if k.o.Partitions == nil {
		for p := range t.Partitions {
			partitions = append(partitions, p)
		}
	}
	k.parts, k.left, k.ahead = nil, nil, nil
	k.flying, k.landed = map[*server]bool{}, make(chan *flight, maxFlights)
	for _, p := range partitions {
		if p < 0 || p >= t.Partitions {
			return fmt.Errorf("open consumer: %w", unknownPartition(k.o.Topic, p, t.Partitions))
		}
		k.parts = append(k.parts, k.begin(p, start))
	}
	if len(k.parts) == 0 {
		return fmt.Errorf("open consumer of %s: no partitions to read", k.o.Topic)
	}
	k.topicID, k.known, k.looked = t.ID, t.Partitions, time.Now()
	return nil
}

// begin is the position of a partition from which nothing has been read.
func (k *Consumer) begin(partition int32, start bound) position {
	p := position{
		Position: Position{Partition: partition, HighWatermark: -1, LogStartOffset: -1},
		start:    start.name, notTill: start.time, from: start.time, end: math.MaxInt64,
	}
	if offset, given := k.o.Offsets[partition]; given {
		start.offset, p.start, p.notTill = offset, "", math.MinInt64
	}
	p.Next = max(start.offset, 0)
	return p
}

// Seek has the consumer go on at another place in one of its partitions, also one that has ended or failed: Earliest, Latest, an
// offset, or a time in RFC 3339 form. The partition's End is looked up anew. In a handler or a Records loop, it
// takes effect after the current record.
func (k *Consumer) Seek(partition int32, to string) error {
	start, err := parseBound(to)
	if err != nil {
		return err
	}
	sought := func(p Position) bool { return p.Partition == partition }
	if !slices.ContainsFunc(k.Positions(), sought) {
		return fmt.Errorf("seek: %w: the consumer does not read %s/%d", ErrStart, k.o.Topic, partition)
	}
	if k.polling {
		k.seeks = append(k.seeks, func() { k.seek(partition, start) })
	} else {
		k.seek(partition, start)
	}
	return nil
}

// endRound applies the seeks that the handler requested.
func (k *Consumer) endRound() {
	for _, seek := range k.seeks {
		seek()
	}
	k.polling, k.seeks = false, nil
}

func (k *Consumer) seek(partition int32, start bound) {
	sought := func(p Position) bool { return p.Partition == partition }
	k.o.Offsets, k.ahead = nil, nil
	k.left = slices.DeleteFunc(k.left, sought)
	k.parts = slices.DeleteFunc(k.parts, func(p position) bool { return sought(p.Position) })
	k.parts = append(k.parts, k.begin(partition, start))
	slices.SortFunc(k.parts, func(a, b position) int { return int(a.Partition - b.Partition) })
}

// look asks whether the topic has got partitions, or is another one by now. A consumer that reads to an end must ask too,
// because it would otherwise continue at its offsets in a recreated topic.
func (k *Consumer) look(ctx context.Context) error {
	if !k.looked.IsZero() && time.Since(k.looked) < k.lookEvery {
		return nil
	}
	t, err := k.c.Topic(ctx, k.o.Topic)
	if err != nil {
		return err
	}
	k.looked = time.Now()
	earliest := bound{name: Earliest, offset: -1, time: math.MinInt64}
	if t.ID != k.topicID {
		if k.o.End != "" {
			return fmt.Errorf("read %s: %w", k.o.Topic, ErrTopicReplaced)
		}
		k.o.Offsets = nil
		if err := k.open(t, earliest); err != nil {
			return err
		}
		k.o.OnRetry(fmt.Errorf("%s: %w", k.o.Topic, ErrTopicReplaced))
		return nil
	}
	if k.o.Partitions == nil && k.o.End == "" {
		// Nobody has seen what is in them: they are read as a whole, wherever the others began.
		for p := k.known; p < t.Partitions; p++ {
			k.parts = append(k.parts, k.begin(p, earliest))
		}
	}
	k.known = max(k.known, t.Partitions)
	return nil
}

func isUnknown(err error) bool { return IsCode(err, errcode.UnknownTopicOrPartition) }
