package produce

import (
	"context"

	"github.com/wasmill/wasmill/core/broker/internal/peerapi"
	"github.com/wasmill/wasmill/core/broker/internal/shape"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/stream/transform"
)

// Uncounted returns a copy of the writer that reports no requests to the observer.
func (w *Writer) Uncounted() *Writer {
	other := *w
	other.Observer = noCounts{}
	return &other
}

type noCounts struct{}

func (noCounts) Received(string, int, int, int)  {}
func (noCounts) Produced(string, *ProduceResult) {}

// CheckRelayedKey checks an idempotency key for another broker.
func (w *Writer) CheckRelayedKey(m *peerapi.CheckKey) (*peerapi.Done, error) {
	t, err := w.Writable(m.Topic)
	if err != nil {
		return nil, err
	}
	r := produceRequest{Writer: w, topic: t}
	return &peerapi.Done{}, r.checkKeyHere(m)
}

// WriteRelayed writes batches that another broker has forwarded, in a transaction unless in is nil.
func (w *Writer) WriteRelayed(
	ctx context.Context, in *record.Transaction, m *peerapi.Produce, body []byte,
) (*peerapi.Produced, error) {
	r, err := w.open(ctx, m.Topic)
	if err != nil {
		return nil, err
	}
	defer r.close()
	r.keyed, r.relayed, r.transaction = m.Keyed, true, in
	batches, err := r.check(ctx, m.Number, body)
	if err != nil {
		return nil, err
	}
	if m.Single {
		drafts(batches)
	}
	_, err = r.produce(ctx, []transform.Part{{Number: m.Number, Batches: batches}}, size{})
	if err != nil && (len(r.out.result.Partitions) == 0 || r.out.result.Partitions[0].Sent.Count == 0) {
		return nil, err // before the first batch
	}
	return produced(&r.out.result), nil
}

// drafts takes the records out of batches that were made only to send them: the pipeline is to find them as if they had
// come here. Those that are not in memory stay in their batches, and leave gaps between the offsets.
func drafts(batches []transform.Batch) {
	for i := range batches {
		if d := batches[i].Decoded; d != nil {
			draft := d.Draft()
			batches[i].Data, batches[i].Decoded = nil, &draft
		}
	}
}

func produced(r *ProduceResult) *peerapi.Produced {
	answer := &peerapi.Produced{
		Dropped:  r.Dropped,
		Rejected: shape.Convert(r.Rejected, func(v RejectedRecord) peerapi.Rejected { return peerapi.Rejected(v) }),
		Routed:   shape.Convert(r.Routed, func(v RoutedRecord) peerapi.Routed { return peerapi.Routed(v) }),
	}
	for _, p := range r.Partitions {
		answer.Written = append(answer.Written, peerapi.Written{
			BaseOffset: p.BaseOffset, Count: p.Count, First: p.Sent.First, Sent: p.Sent.Count,
			Duplicate: p.Duplicate, Consecutive: p.Consecutive, Error: p.Error,
		})
	}
	return answer
}
