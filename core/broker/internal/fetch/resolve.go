package fetch

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/storage/partition"
)

// ResolveOffset implements broker.Broker.ResolveOffset.
func (r *Reader) ResolveOffset(ctx context.Context, name string, number int32, spec OffsetSpec) (_ int64, err error) {
	t, view, err := r.Catalog.Source(name)
	if r.Fresh.MayKnow(ctx, &err, name) {
		t, view, err = r.Catalog.Source(name)
	}
	if err != nil {
		return 0, err
	}
	if view != nil {
		defer func() { err = hideStorage(err, name, number) }()
	}
	at, err := t.Place(number)
	if err != nil {
		return 0, err
	}
	if spec.At == OffsetEarliest && !at.Here() && at.Replica != nil && !r.Leaders.HasQuorum(at) {
		return ResolveHere(ctx, at, spec) // as the fetch will be answered here
	}
	for !at.Here() {
		m := peerapi.Resolve{Topic: name, Number: number, At: uint8(spec.At), TimeMs: wholeMs(spec.Time)}
		var answer peerapi.Offset
		if _, err := r.Leaders.Ask(ctx, at, remote.Question{Call: peerapi.CallResolve, Message: &m, Repeatable: true}, &answer); !errors.Is(err, remote.ErrHere) {
			return answer.Offset, err
		}
	}
	return ResolveHere(ctx, at, spec)
}

// Offsets is ResolveOffset for each partition of a topic. After an error, the partitions that failed have metadata.UnknownEnd.
func (r *Reader) Offsets(ctx context.Context, t *metadata.Topic, spec OffsetSpec) ([]int64, error) {
	const parallelism = 16
	offsets := make([]int64, t.Partitions)
	var all errgroup.Group
	all.SetLimit(parallelism)
	for number := range t.Partitions {
		all.Go(func() (err error) {
			if offsets[number], err = r.ResolveOffset(ctx, t.Name, number, spec); err != nil {
				offsets[number] = metadata.UnknownEnd
			}
			return err
		})
	}
	return offsets, all.Wait()
}

// wholeMs is the first whole millisecond that is not before t: records know no smaller ones.
func wholeMs(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }

func ResolveHere(ctx context.Context, at *catalog.Place, spec OffsetSpec) (int64, error) {
	p, err := at.ToRead()
	if err == nil && spec.At != OffsetEarliest {
		err = partition.Reader{Partition: p}.CheckComplete()
	}
	if err != nil {
		return 0, err
	}
	switch spec.At {
	case OffsetEarliest:
		return p.Bounds().LogStart, nil
	case OffsetLatest:
		return p.Bounds().HighWatermark, nil
	case OffsetConfirmedEnd, OffsetConfirmedLogEnd:
		if err := p.Confirm(); err != nil {
			return 0, err
		}
		return partition.Reader{Partition: p, Uncommitted: spec.At == OffsetConfirmedLogEnd}.End(), nil
	case OffsetCleanEnd:
		return partition.CleanEnd(p), nil
	default:
		return p.OffsetForTime(ctx, spec.Time)
	}
}
