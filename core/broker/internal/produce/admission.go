package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Admission is the write pipeline that derived records pass in a topic, for a writer that must know its results before it
// appends them. The writer must call Release.
type Admission struct {
	in       Inbound
	pipeline *transform.Pipeline
	budget   *record.Budget
}

// Admission returns the current one of a topic.
func (in Inbound) Admission(topic string) (Admission, error) {
	t, err := in.Writable(topic)
	if err != nil {
		return Admission{}, err
	}
	return Admission{in: in, pipeline: t.Write.Acquire(), budget: in.Guests.Of(&t.Guests).Inbound}, nil
}

// Version is the Destination.Through for the results of Run. With 0, records are stored as they are.
func (a Admission) Version() uint64 { return a.pipeline.InboundVersion() }

// Run returns the batches that the topic would store of an output. It writes nothing, and discards dead letters.
func (a Admission) Run(ctx context.Context, o transform.Output) ([]byte, error) {
	made, err := a.in.run(ctx, sender{}, a.pipeline, a.budget, o)
	return made.Data, err
}

// Release frees the pipeline.
func (a Admission) Release() { a.pipeline.Release() }
