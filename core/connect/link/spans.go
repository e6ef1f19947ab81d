package link

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// Span is committed records and gaps that cover a range of offsets, without producer ids. Batches is valid only during
// the call that receives the span.
type Span struct {
	Batches []byte
	To      int64 // exclusive
	Records int64
}

// Gap returns a span without records.
func Gap(from, to int64) (Span, error) {
	if err := checkGap(from, to); err != nil {
		return Span{}, err
	}
	return newSpan(record.AppendGap(nil, to-from), from), nil
}

// newSpan assigns the offsets of valid batches.
func newSpan(batches []byte, from int64) Span {
	s := Span{Batches: batches, To: from}
	for b := range record.All(batches) { //nolint:errcheck // this package has built the batches
		b.SetBaseOffset(s.To)
		s.To, s.Records = b.NextOffset(), s.Records+int64(b.Count())
	}
	return s
}

// Spans converts the committed batches of a local fetch at an offset.
func Spans(ctx context.Context, budget *record.Budget, batches []byte, from int64, visit func(Span) error) error {
	return spans(ctx, budget, &fetched{RecordBatches: batches}, from, func(s Span, _ schemaIDs) error { return visit(s) })
}

func spans(ctx context.Context, budget *record.Budget, p *fetched, from int64, visit func(Span, schemaIDs) error) error {
	c := newConverter(budget, p, from, note{})
	defer c.release()
	for ; ; from = c.next {
		if more, err := c.entry(ctx); !more {
			return err
		}
		if err := visit(newSpan(c.data, from), c.ids); err != nil {
			return err
		}
	}
}

// Original is the topic at the source from which a promoted topic was copied.
type Original struct {
	link *Link
	*queried
}

// Original returns nil if the source has deleted the topic, or has failed back to this cluster.
func (l *Link) Original(ctx context.Context, t *metadata.Topic) (*Original, error) {
	result, err := l.askPromotion(ctx, t.Name, t.Promotion.Source)
	if _, recreated := errors.AsType[*divergence](err); recreated || errors.Is(err, errDeleted) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, a := range result.answers {
		if own, p := l.identityOf(t), a.Promotion; a.Follows == own || p != nil && p.Source == own && p.Generation > t.Promotion.Generation {
			return nil, nil
		}
	}
	return &Original{l, result}, nil
}

// Ends returns the high watermarks, by partition.
func (o *Original) Ends() []int64 { return o.ends }

// Copy fetches once at an offset, and imports the schemas of the records. It visits nothing at an open transaction.
func (o *Original) Copy(ctx context.Context, number int32, from int64, visit func(Span) error) error {
	return o.read(ctx, number, from, func(s Span, ids schemaIDs) error {
		if err := o.link.schemas.require(ctx, ids, time.Now()); err != nil {
			return err
		}
		return visit(s)
	})
}

// read presents deleted records as a gap.
func (o *Original) read(ctx context.Context, number int32, from int64, visit func(Span, schemaIDs) error) error {
	cur := &cursor{target: target{o.original.name, number}, topicID: o.original.id, leader: o.original.leaders[number], phase: copying}
	broker, q := o.link.source.client.broker(cur.leader.broker), fetchRequest(map[*cursor]int64{cur: from}, smallFetchBytes)
	responses, err := fetch(ctx, broker, q)
	p := responses[cur.target]
	if p == nil {
		return cmp.Or(err, error(errOmitted))
	}
	if p.ErrorCode == kerr.OffsetOutOfRange.Code {
		if start := listOffsets(ctx, broker, map[target]int32{cur.target: cur.leader.epoch}, earliest)[cur.target]; start.offset > from {
			gap, err := Gap(from, start.offset)
			if err != nil {
				return err
			}
			return visit(gap, nil)
		}
	}
	if err := refused("serve the partition", p.ErrorCode); err != nil {
		return err
	}
	return spans(ctx, o.link.Unpack, p, from, visit)
}
