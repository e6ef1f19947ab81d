package produce

import (
	"context"
	"slices"

	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/metadata/flow"
	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/flows"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// sender describes the request to the topics that it routes to; by has what all appends have in common.
func (r *produceRequest) sender(by partition.Append) sender {
	by.Guard = r.permit
	return sender{Append: by, transaction: r.transaction, passed: []string{r.topic.Name}}
}

func (w *Writer) inbound() Inbound { return Inbound{Destinations: w.Destinations, Guests: w.Guests} }

// prepareRoutes runs routed records through the pipelines of their destinations. After an error the batch is refused.
func (r *produceRequest) prepareRoutes(ctx context.Context, outputs []transform.Output, by partition.Append) ([]delivery, error) {
	if len(outputs) == 0 {
		return nil, nil
	}
	if err := r.noteRoutes(ctx, outputs); err != nil {
		return nil, err
	}
	deliveries, err := r.prepareOutputs(ctx, outputs, by)
	if err != nil {
		return nil, errcode.From(err).Reword("produce to %q: %w", r.topic.Name, err)
	}
	return deliveries, nil
}

// prepareOutputs is Inbound.prepare for the outputs of the request's pipeline, which those for its own topic do not pass again.
func (r *produceRequest) prepareOutputs(ctx context.Context, outputs []transform.Output, by partition.Append) ([]delivery, error) {
	deliveries := make([]delivery, len(outputs))
	for i, o := range outputs {
		if o.Topic.ID == r.topic.ID && len(o.Batches) > 0 {
			made := transform.Rewritten{Data: o.Data(), Written: sentRecords(o.Batches).Count}
			deliveries[i] = delivery{Output: o, through: r.pipeline.InboundVersion(), made: made}
			continue
		}
		var err error
		if deliveries[i], err = r.inbound().receive(ctx, r.sender(by), o); err != nil {
			return nil, err
		}
	}
	return deliveries, nil
}

// noteRoutes adds the topics that a module has computed to the graph of the flow. It precedes the first write to them, so
// that their windows wait for the pipeline's other partitions.
func (r *produceRequest) noteRoutes(ctx context.Context, outputs []transform.Output) error {
	image := r.Image()
	p := image.Pipeline(r.topic.Name)
	if p == nil || len(p.Routed) >= metadata.MaxRoutes {
		return nil
	}
	note := metadata.NoteRoutes{Pipeline: p.Topic}
	for i := range outputs {
		name := outputs[i].Topic.Name
		if outputs[i].Deleted || i > 0 && outputs[i-1].Topic.ID == outputs[i].Topic.ID || slices.Contains(p.Routed, name) {
			continue // the graph is consulted once for each topic that the definition names
		}
		known := func(e flow.Edge) bool { return e.To.Name == name && e.Kind != flow.Records }
		if !slices.ContainsFunc(flows.Of(image).From(flow.Pipeline.Named(p.Topic)), known) {
			note.Topics = append(note.Topics, name)
		}
	}
	if len(note.Topics) == 0 {
		return nil
	}
	if err := r.Changes.NoteRoutes(ctx, note); err != nil {
		return errcode.New(errcode.Overloaded, "produce to %q: cannot add a route to the graph of the flow; retry: %w", p.Topic, err)
	}
	return nil
}

// route writes records to other topics and returns where they went. Those that were written before have the offset -1.
// Without positions, a failure ends the attempt. With positions, it continues as far as the barrier allows.
func (r *produceRequest) route(ctx context.Context, deliveries []delivery, by partition.Append) (routed []RoutedRecord, err error) {
	if len(deliveries) == 0 {
		return nil, nil
	}
	ctx, ph := r.Phases.Begin(ctx, request.PhaseRoute, "", request.AnyPartition)
	defer func() { ph.End(err) }()
	in, from, offsets := r.inbound(), r.sender(by), make([]int64, len(deliveries))
	in.writeAll(from, deliveries, func(i int) (failure error) {
		if err != nil && len(by.Positions) == 0 {
			return err
		}
		offsets[i], failure = in.deliver(ctx, from, &deliveries[i])
		return failure
	}, func(i int, failure error) {
		switch d := &deliveries[i]; {
		case failure == nil && d.keepsOffsets():
			routed = appendPlaces(routed, d.Output, offsets[i])
		case failure == nil:
			routed = appendPlaces(routed, d.Output, -1)
		case err == nil:
			err = errcode.From(failure).Reword("route to %q: %w", d.Topic.Name, failure)
		}
	})
	return routed, err
}

// alreadyWritten returns the deliveries of a duplicate batch.
func alreadyWritten(outputs []transform.Output) []delivery {
	return shape.Convert(outputs, func(o transform.Output) delivery { return delivery{Output: o, written: true} })
}

// appendPlaces lists where the records of an output are, the first of them at offset.
func appendPlaces(list []RoutedRecord, o transform.Output, offset int64) []RoutedRecord {
	for _, b := range o.Batches {
		for _, index := range b.Index {
			list = append(list, RoutedRecord{Index: index, Topic: o.Topic.Name, Partition: o.Number, Offset: offset})
			if offset >= 0 {
				offset++
			}
		}
	}
	return list
}
