package client

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/wasmill/wasmill/core/record"
)

// batchLimits caches the max.message.bytes of topics. A refused write aborts its transaction, so a batch must be split
// before it is sent.
type batchLimits struct {
	mu     sync.Mutex // held during a lookup, so that the partitions of a topic share it
	topics map[string]int
}

func (l *batchLimits) get(ctx context.Context, c *Client, topic string) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if limit, ok := l.topics[topic]; ok {
		return limit, nil
	}
	t, err := c.Topic(ctx, topic)
	if err != nil {
		return 0, err
	}
	limit, err := strconv.Atoi(t.Effective["max.message.bytes"])
	if err != nil {
		limit = limits.MaxBatchBytes
	}
	l.topics[topic] = limit
	return limit, nil
}

// write writes a batch, in several requests if it exceeds the limit of the topic or of a proxy.
func (tx *Transaction) write(ctx context.Context, to partitionKey, w *record.Builder) error {
	batch, err := w.Finish(nil)
	if err != nil {
		return fmt.Errorf("produce to %s: %w", to.topic, err)
	}
	if batch.Count() == 1 {
		return tx.request(ctx, to, batch)
	}
	limit, err := tx.limits.get(ctx, tx.c, to.topic)
	if err != nil {
		return err
	}
	if len(batch) <= limit {
		if err := tx.request(ctx, to, batch); !tooLargeForProxy(err) {
			return err
		}
	}
	records, err := record.NewDecoder(limits).Decode(batch, nil)
	if err != nil {
		return fmt.Errorf("produce to %s: %w", to.topic, err)
	}
	for _, half := range [][]Record{records[:len(records)/2], records[len(records)/2:]} {
		var part record.Builder
		for _, r := range half {
			part.Append(r)
		}
		if err := tx.write(ctx, to, &part); err != nil {
			return err
		}
	}
	return nil
}

// request sends a batch. It retries only if the broker did not admit the request: after other errors, a part of the
// batch may have been written. If the refusal has aborted the transaction, the retry fails.
func (tx *Transaction) request(ctx context.Context, to partitionKey, batch record.Batch) error {
	r := produceCall(to.topic, to.number)
	if r.query == nil {
		r.query = url.Values{}
	}
	r.query.Set("transaction", tx.commit.Transaction)
	r.body, r.contentType, r.once = batch, typeBatches, true
	start := time.Now()
	res, err := tx.c.produce(ctx, r)
	for attempt := 0; notAdmitted(err) && time.Since(start) < tx.timeout; attempt++ {
		if sleep(ctx, tx.c.backoff(attempt, err)) != nil {
			break
		}
		res, err = tx.c.produce(ctx, r)
	}
	switch {
	case err != nil:
		return err
	case res.Err() != nil:
		return fmt.Errorf("%s: %w", r.op, res.Err())
	case len(res.Rejected) > 0:
		detail := fmt.Sprintf("%d records were rejected, the first with: %s", len(res.Rejected), res.Rejected[0].Message)
		return fmt.Errorf("%s: %w", r.op, invalidRecord(detail))
	}
	return nil
}
