package sink

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/storage/partition"
)

const originPrefix = "sink/"

// Origin is the name under which a sink saves its position in each source partition.
func Origin(id uint64) string { return originPrefix + strconv.FormatUint(id, 10) }

// IDOf returns the sink whose position has an origin, or false if it is not a sink's.
func IDOf(origin string) (uint64, bool) {
	number, ok := strings.CutPrefix(origin, originPrefix)
	id, err := strconv.ParseUint(number, 10, 64)
	return id, ok && err == nil
}

// span is the offsets from from up to, but excluding, to.
type span struct{ from, to int64 }

// spans are sorted and disjoint. In a ledger, the last one has no end.
type spans []span

const endless = math.MaxInt64

func (s spans) contains(offset int64) bool {
	i := sort.Search(len(s), func(i int) bool { return s[i].to > offset })
	return i < len(s) && s[i].from <= offset
}

// countBelow returns the number of offsets before end.
func (s spans) countBelow(end int64) (n int64) {
	for _, part := range s {
		n += max(min(part.to, end)-part.from, 0)
	}
	return n
}

// from returns a copy without the offsets before start.
func (s spans) from(start int64) spans {
	rest := slices.Clone(s[sort.Search(len(s)-1, func(i int) bool { return s[i].to > start }):])
	rest[0].from = max(rest[0].from, start)
	return rest
}

// extend appends a span that follows all others.
func (s spans) extend(next span) spans {
	if last := len(s) - 1; last >= 0 && s[last].to == next.from {
		s[last].to = next.to
		return s
	}
	return append(s, next)
}

// union returns the offsets of several lists, whose spans may be in any order but must not overlap.
func union(lists ...spans) spans {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	merged := all[:0]
	for _, part := range all {
		merged = merged.extend(part)
	}
	return merged
}

// cut returns the first n offsets and the others.
func (s spans) cut(n int64) (first, rest spans) {
	for i, part := range s {
		if part.to-part.from > n {
			end := part.from + n
			if rest = slices.Concat(spans{{end, part.to}}, s[i+1:]); n == 0 {
				return s[:i], rest
			}
			return append(s[:i:i], span{part.from, end}), rest
		}
		n -= part.to - part.from
	}
	return s, nil
}

// planBytes returns how many bytes the spans take in a position.
func (s spans) planBytes() (n int) {
	size := func(number int64) int { return (bits.Len64(uint64(number)) + 6) / 7 }
	for i := 1; i < len(s); i++ {
		n += size(s[i-1].to-s[i-1].from) + size(s[i].from-s[i-1].to)
	}
	return n
}

// ledger is the progress in one partition. It is saved as a whole, so that a record counts once even if it is sent again.
type ledger struct {
	open                                       spans // the offsets without an outcome
	delivered, filtered, deadLettered, skipped int64
	skippedAt                                  int64 // Unix milliseconds
	refusedInRow                               int64 // dead letters since the last delivery
	digests                                    digests
}

// skipTo gives up the offsets before the log start offset, and returns their number.
func (l *ledger) skipTo(logStart int64, now time.Time) int64 {
	n := l.open.countBelow(logStart)
	if n > 0 {
		l.open, l.skipped, l.skippedAt = l.open.from(logStart), l.skipped+n, now.UnixMilli()
	}
	return n
}

func (l *ledger) progress(number int32, end int64) api.SinkPartition {
	p := api.SinkPartition{Partition: number, NextOffset: l.open[0].from, HighWatermark: end, SinkCounts: api.SinkCounts{
		Lag: l.open.countBelow(end), Delivered: l.delivered, Filtered: l.filtered, DeadLettered: l.deadLettered, Skipped: l.skipped,
	}}
	p.RefusedInRow = l.refusedInRow
	if l.skipped > 0 {
		p.SkippedAt = time.UnixMilli(l.skippedAt).UTC()
	}
	return p
}

// ProgressAt describes a partition in which no task runs.
func ProgressAt(number int32, saved partition.Position, b partition.Bounds) (api.SinkPartition, error) {
	l, err := decodeLedger(saved)
	if err != nil {
		return api.SinkPartition{Partition: number}, err
	}
	l.skipTo(b.LogStart, time.Now())
	return l.progress(number, b.HighWatermark), nil
}

// PositionOf is the inverse of ProgressAt, for a partition in which no offset after the next one has an outcome.
func PositionOf(origin string, p api.SinkPartition) partition.Position {
	l := ledger{
		open: spans{{p.NextOffset, endless}}, delivered: p.Delivered, filtered: p.Filtered, deadLettered: p.DeadLettered,
		skipped: p.Skipped, skippedAt: p.SkippedAt.UnixMilli(), refusedInRow: p.RefusedInRow,
	}
	return l.position(origin)
}

// The first byte of a saved plan; see docs/formats/sink-position.md.
const plainFormat, digestsFormat = 1, 2

// layout returns the first byte of the plan, and the numbers that follow it.
func (l *ledger) layout() (format byte, counters []*int64) {
	counters = []*int64{&l.delivered, &l.filtered, &l.deadLettered, &l.skipped, &l.skippedAt}
	if l.digests.begun {
		return digestsFormat, append(counters, &l.digests.from)
	}
	return plainFormat, counters
}

// position encodes the ledger. Its plan is never empty, because that would mark the output of a derivation.
func (l *ledger) position(origin string) partition.Position {
	format, counters := l.layout()
	plan := []byte{format}
	for _, counter := range counters {
		plan = binary.AppendUvarint(plan, uint64(*counter))
	}
	for i, part := range l.open[:len(l.open)-1] {
		plan = binary.AppendUvarint(plan, uint64(part.to-part.from))
		plan = binary.AppendUvarint(plan, uint64(l.open[i+1].from-part.to))
	}
	if l.refusedInRow > 0 {
		plan = binary.AppendUvarint(plan, uint64(l.refusedInRow))
	}
	p := partition.OffsetPosition(origin, l.open[0].from)
	p.Plan = string(plan)
	return p
}

var errLedger = errors.New("the saved position of the sink has an unknown format; upgrade this broker")

// decodeLedger reads a position. One without a plan is a start position.
func decodeLedger(p partition.Position) (l ledger, _ error) {
	l.open = spans{{p.Next, endless}}
	if p.Plan == "" {
		return l, nil
	}
	var numbers []int64
	for rest := []byte(p.Plan[1:]); len(rest) > 0; {
		n, size := binary.Uvarint(rest)
		if size <= 0 || n > math.MaxInt64 {
			return l, errLedger
		}
		numbers, rest = append(numbers, int64(n)), rest[size:]
	}
	l.digests.begun = p.Plan[0] == digestsFormat
	format, counters := l.layout()
	if p.Plan[0] != format || len(numbers) < len(counters) {
		return l, errLedger
	}
	for i, counter := range counters {
		*counter = numbers[i]
	}
	for pair := range slices.Chunk(numbers[len(counters):], 2) {
		if len(pair) == 1 {
			l.refusedInRow = pair[0]
			break
		}
		last := &l.open[len(l.open)-1]
		last.to = last.from + pair[0]
		next := last.to + pair[1]
		if last.to <= last.from || next <= last.to || next == endless {
			return l, fmt.Errorf("%w: invalid range of offsets", errLedger)
		}
		l.open = append(l.open, span{next, endless})
	}
	return l, nil
}
