package records

import (
	"context"
	"strconv"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/topicread"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

func warnHidden(e *env.Env, partition int32, offset int64) {
	e.Warn("an open transaction hides partition %d from offset %d on; repeat the command when it has ended", partition, offset)
}

// transactionCheck finds the open transactions at which a read stops. It runs beside the start of the read, because a
// transaction can end before the read does, and a partition without a leader must not delay the others.
type transactionCheck struct {
	*env.Env
	until  string
	cancel context.CancelFunc
	done   chan struct{}   // closed when starts is set
	starts map[int32]int64 // the first offset of the oldest open transaction, by partition
}

// checkTransactions starts the check, which the caller must stop. It finds nothing for a read without an end, and for a
// search, which reports transactions itself.
func checkTransactions(ctx context.Context, e *env.Env, c *client.Client, o client.ConsumerOptions) *transactionCheck {
	ctx, cancel := context.WithCancel(ctx)
	t := &transactionCheck{Env: e, until: o.End, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(t.done)
		if o.End != "" && o.Where == "" {
			t.starts = topicread.OpenTransactions(ctx, c, o.Topic, o.Partitions)
		}
	}()
	return t
}

func (t *transactionCheck) stop() {
	t.cancel()
	<-t.done
}

// report warns if a transaction, and not --until, has ended the read of a partition.
func (t *transactionCheck) report(reached []client.Position) {
	<-t.done
	for _, at := range reached {
		if start, open := t.starts[at.Partition]; open && at.Next == start && t.until != strconv.FormatInt(start, 10) {
			warnHidden(t.Env, at.Partition, start)
		}
	}
}
