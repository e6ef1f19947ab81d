package client

import (
	"context"
	"errors"
	"io"
	"iter"
)

// Records is Poll in a loop: it yields records until the consumer's End, or an error, which is the last that it yields. A record
// is valid until the next is asked for, and counts as read only then: the one at which the loop is left comes again.
func (k *Consumer) Records(ctx context.Context) iter.Seq2[*ConsumedRecord, error] {
	return polled(ctx, k.Poll)
}

// Records is as Consumer.Records: a record is done when the next one is asked for.
func (g *GroupConsumer) Records(ctx context.Context) iter.Seq2[*ConsumedRecord, error] {
	return polled(ctx, g.Poll)
}

var errLoopLeft = errors.New("the record loop exited")

func polled(ctx context.Context, poll func(context.Context, func(*ConsumedRecord) error) (int, error)) iter.Seq2[*ConsumedRecord, error] {
	return func(yield func(*ConsumedRecord, error) bool) {
		var err, left error
		for err == nil && left == nil {
			_, err = poll(ctx, func(r *ConsumedRecord) error {
				if !yield(r, nil) {
					left = errLoopLeft
				}
				return left
			})
		}
		if left == nil && err != io.EOF { //nolint:errorlint // a wrapped io.EOF is a broken connection, not the end
			yield(nil, err)
		}
	}
}
