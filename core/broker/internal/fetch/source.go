package fetch

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/broker/internal/catalog"
	"github.com/wasmill/wasmill/core/broker/internal/remote"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/partition"
	"github.com/wasmill/wasmill/core/peerapi"
	"github.com/wasmill/wasmill/core/transform"
	"github.com/wasmill/wasmill/wasm/abi"
)

// source is one partition of a fetch, with what its records pass through.
type source struct {
	name    string // the topic or view that was asked for
	number  int32
	replica *partition.Partition
	through *transform.Pipeline // a view's, or the request's own; nil for none
	guests  *catalog.Guests     // memory for it
	at      int64               // scanned to: moves past records that a pipeline leaves out
	until   time.Time           // when the current pass starts no further batch
	err     error               // why there is nothing to read; then the fields above may be unset
}

func (r *Reader) openSources(ctx context.Context, req *FetchRequest) []source {
	parts := req.Partitions
	sources := make([]source, len(parts))
	for i, fp := range parts {
		sources[i] = r.openSource(ctx, fp, req.followers)
	}
	return sources
}

// openSource finds a partition and holds its pipeline until closeSources.
func (r *Reader) openSource(ctx context.Context, fp FetchPartition, followers bool) source {
	s := source{name: fp.Topic, number: fp.Partition, at: fp.Offset}
	for {
		t, v, err := r.Source(fp.Topic)
		if err == nil && v != nil && !v.Permit.Admits() { // it may show less by now
			if err = v.Permit.Wait(ctx); err == nil {
				continue
			}
		}
		if err == nil {
			s.replica, err = catalog.ReplicaToRead(t, fp.Partition, followers)
		}
		switch {
		case err != nil:
		case len(fp.Stages) > 0 && v != nil:
			err = errcode.New(errcode.InvalidRequest, "fetch %q: a view has its own pipeline; name its topic to run another", fp.Topic)
		case len(fp.Stages) > 0:
			s.guests = r.OwnPipelines
			s.through, err = r.adHoc(ctx, t.Name, fp)
		case v != nil && v.Read.Err() != nil:
			err = v.Read.Err()
		case v != nil && v.Read.Acquire():
			s.through, s.guests = v.Read, r.Guests.Of(&v.Guests)
		case v != nil && r.Lifetime.Err() == nil:
			// The view's pipeline was closed between the look at the table and Acquire, because the view was
			// replaced or deleted: the table says so already, as pipelines are closed after it is published.
			continue
		case v != nil:
			err = errcode.New(errcode.ShuttingDown, "fetch %q: the broker is shutting down; retry in a moment", fp.Topic)
		}
		if err == nil {
			err = s.through.Busy()
		}
		s.err = err
		return s
	}
}

// renew opens the sources anew whose views were replaced or deleted since they were opened, and reports whether there are
// any. What was read through them is void then: a record that came after the change must not go by what was before.
func (r *Reader) renew(ctx context.Context, req *FetchRequest, sources []source) bool {
	parts := req.Partitions
	renewed := false
	for i := range sources {
		s := &sources[i]
		if s.through == nil || len(parts[i].Stages) > 0 {
			continue
		}
		if r.inForce(s) {
			continue
		}
		s.through.Release()
		*s = r.openSource(ctx, parts[i], req.followers)
		renewed = true
	}
	return renewed
}

// inForce reports whether the view that a source was opened with is still the one to read through.
func (r *Reader) inForce(s *source) bool {
	_, v, _ := r.Source(s.name)
	return v != nil && v.Read == s.through && v.Permit.Check() == nil
}

// adHoc compiles a pipeline for one request. The engine keeps compiled modules, so that this costs instances
// and not compilations.
func (r *Reader) adHoc(ctx context.Context, topicName string, fp FetchPartition) (*transform.Pipeline, error) {
	spec := transform.Spec{
		Name: "fetch from " + topicName, Place: abi.PlaceView, Topic: topicName, Stages: shape.StoredStages(fp.Stages),
		AdHoc: true,
	}
	return r.Loader.Try(ctx, spec)
}

func closeSources(sources []source) {
	for i := range sources {
		sources[i].through.Release()
	}
}

// ResolveOffset implements broker.Broker.ResolveOffset.
func (r *Reader) ResolveOffset(ctx context.Context, name string, number int32, spec OffsetSpec) (int64, error) {
	t, _, err := r.Catalog.Source(name)
	if r.Fresh.MayKnow(ctx, &err, name) {
		t, _, err = r.Catalog.Source(name)
	}
	if err != nil {
		return 0, err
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

// wholeMs is the first whole millisecond that is not before t: records know no smaller ones.
func wholeMs(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }

func ResolveHere(ctx context.Context, at *catalog.Place, spec OffsetSpec) (int64, error) {
	p, err := at.ToRead()
	if err != nil {
		return 0, err
	}
	switch spec.At {
	case OffsetEarliest:
		return p.Bounds().LogStart, nil
	case OffsetLatest:
		return p.Bounds().HighWatermark, nil
	case OffsetConfirmedEnd:
		if err := p.Confirm(); err != nil {
			return 0, err
		}
		return p.Bounds().HighWatermark, nil
	default:
		return p.OffsetForTime(ctx, spec.Time)
	}
}
