package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/record"
)

// ErrAborted is wrapped by the errors of transactions of which nothing takes effect.
var ErrAborted = errors.New("the transaction is aborted")

// TransactionOptions configure a TransactionalProducer.
type TransactionOptions struct {
	// ID is the transactional id. A producer keeps it over restarts; of two that have it, the earlier one is fenced.
	ID string
	// Timeout is how long after its first write the broker aborts a transaction; default 1 min. Readers wait that long for a
	// producer that has crashed and does not come back.
	Timeout time.Duration
}

// TransactionalProducer makes transactions, one at a time. It holds nothing that must be closed. Not for concurrent use.
type TransactionalProducer struct {
	c       *Client
	id      string
	limits  *batchLimits
	timeout time.Duration
	current string
	used    bool // current has been begun, and the next one is not known
}

// NewTransactionalProducer takes a transactional id over. What the producer before has left open is aborted.
func NewTransactionalProducer(ctx context.Context, c *Client, o TransactionOptions) (*TransactionalProducer, error) {
	first, err := c.nextTransaction(ctx, o.ID, "init", api.TransactionInit{TimeoutMS: o.Timeout.Milliseconds()})
	if err != nil {
		return nil, err
	}
	return &TransactionalProducer{
		c: c, id: o.ID, current: first, limits: &batchLimits{topics: map[string]int{}},
		timeout: cmp.Or(o.Timeout, time.Minute),
	}, nil
}

// Transact commits what work sends, or aborts it if work or a write fails. While brokers cannot be reached, the commit is repeated
// until ctx ends.
//
// After an error that wraps ErrAborted nothing has taken effect, and the work may be done again. After any other, all of it has or
// none. CodeProducerFenced says that another producer has the id: this one must stop.
func (p *TransactionalProducer) Transact(ctx context.Context, work func(*Transaction) error) error {
	if err := p.settle(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrAborted, err)
	}
	tx := &Transaction{c: p.c, commit: api.TransactionCommit{Transaction: p.current}, batches: map[partitionKey]*record.Builder{}}
	tx.limits, tx.timeout, p.used = p.limits, p.timeout, true
	err := work(tx)
	if err == nil {
		err = tx.Flush(ctx)
	}
	tx.err = errTransactionOver
	if err == nil {
		if err = p.commit(ctx, tx.commit); !IsCode(err, CodeTransactionAbortable) {
			return err
		}
	}
	clear(p.limits.topics) // a limit may have been lowered
	// Readers wait for the abort. If it fails, the next transaction repeats it.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.c.o.Timeout)
	defer cancel()
	if fenced := p.settle(ctx); IsCode(fenced, CodeProducerFenced) {
		err = fenced
	}
	return fmt.Errorf("%w: %w", ErrAborted, err)
}

func (p *TransactionalProducer) commit(ctx context.Context, body api.TransactionCommit) error {
	for attempt := 0; ; attempt++ {
		err := p.end(ctx, "commit", body)
		if err == nil || !mayRepeat(err, true) || sleep(ctx, p.c.backoff(attempt, err)) != nil {
			return err
		}
	}
}

// settle ends a transaction that has failed, or whose commit got no answer.
func (p *TransactionalProducer) settle(ctx context.Context) error {
	if !p.used {
		return nil
	}
	ref := api.TransactionRef{Transaction: p.current}
	err := p.end(ctx, "abort", ref)
	if IsCode(err, CodeInvalidTxnState) { // it is committed
		return p.end(ctx, "commit", ref)
	}
	return err
}

func (p *TransactionalProducer) end(ctx context.Context, verb string, body any) error {
	next, err := p.c.nextTransaction(ctx, p.id, verb, body)
	if err == nil {
		p.current, p.used = next, false
	}
	return err
}

// Process hands the records of a group's member to handle until ctx ends, which is no error, or handle fails. What it sends for the
// records of a fetch is committed in one transaction with their offsets: it takes effect exactly once, although handle is called
// again for those of an aborted transaction. Outages are waited out as by GroupConsumer.Poll. g must not be polled otherwise.
// A fetch that takes longer than a second is committed in several transactions.
func (p *TransactionalProducer) Process(ctx context.Context, g *GroupConsumer, handle func(*Transaction, *ConsumedRecord) error) error {
	return g.run(ctx, func() (int, error) {
		err := p.processFetch(ctx, g, handle)
		if IsCode(err, CodeTransactionAbortable) || IsCode(err, CodeInvalidProducerEpoch) { // as after a timeout
			return 0, retriable{err}
		}
		return 0, g.retry(err)
	})
}

func (p *TransactionalProducer) processFetch(ctx context.Context, g *GroupConsumer, handle func(*Transaction, *ConsumedRecord) error) error {
	if err := p.settle(ctx); err != nil { // before the fetch, which goes on from what is committed
		return err
	}
	resp := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(resp)
	got, err := g.fetch(ctx, resp)
	if err != nil {
		return err
	}
	g.begin(got)
	defer g.keepAlive(ctx)()
	committed := false
	defer func() { // also when handle panics: g.Close must not commit the offsets without the records
		if g.dirty = false; !committed {
			g.at.Offsets = nil
		}
	}()
	for more := true; more; {
		committed = false
		err = p.Transact(ctx, func(tx *Transaction) (err error) {
			tx.commit.Group, tx.commit.Position = g.o.Group, &g.at
			_, more, err = g.process(ctx, got, func(r *ConsumedRecord) error {
				g.dirty = false // a Commit in the handler must not bypass the transaction
				return handle(tx, r)
			})
			return err
		})
		if committed, g.dirty = err == nil, false; committed && more {
			more, err = g.checkpoint(ctx)
			err = g.retryCommit(err)
		}
		if err != nil {
			return err
		}
	}
	return got.partitionErrors()
}
