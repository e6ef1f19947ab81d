package access

import (
	"context"
	"strconv"

	"github.com/wasmill/wasmill/core/broker/internal/produce"
	"github.com/wasmill/wasmill/core/broker/internal/request"
	"github.com/wasmill/wasmill/core/cluster/controller"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/auth"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record"
)

// Producers keeps principals from using each other's producer ids, idempotency keys and transactions. With them, a
// principal could have another's records discarded as duplicates, or abort its transactions. Safe for concurrent use.
type Producers struct {
	*Guard
	Propose controller.Propose
	// TransactionalID asks the coordinator which transactional id has a transaction's producer id.
	TransactionalID func(context.Context, record.Transaction) (string, error)

	allocators       bounded[string, *controller.ProducerIDs] // by principal
	transactionalIDs bounded[int64, string]                   // by producer id, which never moves to another
	// refused has the transactions with a refused write whose sender could not be authorized at the time.
	refused bounded[refusedWrite, bool]
}

type refusedWrite struct {
	principal   string
	transaction record.Transaction
}

// TransactionsOwner owns the producer ids of transactional ids. It is no principal.
const TransactionsOwner = "transactions"

// producerID is the type of a producer id in a denial. It has no ACLs.
const producerID auth.Type = "producer_id"

// Allocator returns a source of producer ids that belong to owner.
func (p *Producers) Allocator(owner string) *controller.ProducerIDs {
	ids := controller.NewProducerIDs(func(ctx context.Context, c metadata.Command) (metadata.Result, error) {
		block := c.(metadata.AllocateProducerIDs) // ProducerIDs proposes nothing else
		if !p.Off() {
			block.Owner = owner
		}
		return p.Propose(ctx, block)
	})
	ids.Recoveries = func() int { return metadata.Lineage{Image: p.Image()}.Recoveries() }
	return ids
}

// Allocate returns a producer id that belongs to the caller, who must be allowed to write to some topic.
func (p *Producers) Allocate(ctx context.Context, unowned *controller.ProducerIDs) (int64, error) {
	if p.Off() {
		return unowned.Next(ctx)
	}
	err := p.require(ctx, auth.Write, auth.Topic.Named("(at least one)"), p.enforces(), func(id *auth.Identity) bool {
		names, prefixes := p.Policy().Grants(id, auth.Write, auth.Topic)
		return len(names)+len(prefixes) > 0
	})
	if err != nil {
		return 0, err
	}
	id := request.IdentityOf(ctx)
	if id == nil {
		return unowned.Next(ctx)
	}
	ids, ok := p.allocators.get(id.Principal)
	if !ok {
		ids = p.Allocator(id.Principal)
		p.allocators.put(id.Principal, ids)
	}
	return ids.Next(ctx)
}

// Key scopes an idempotency key to the caller.
func (p *Producers) Key(ctx context.Context, key string) string {
	if id := request.IdentityOf(ctx); id != nil && !p.Off() {
		return id.Principal + "\x00" + key
	}
	return key
}

// Write is a produce request.
type Write struct {
	Topic   string
	Batches []byte
	Records []produce.InputRecord
	In      *record.Transaction // nil: the batches name their transaction, if any
}

// Aborts returns the transaction that must not commit after w was refused. Batches with sequence numbers can be
// retried after a temporary error.
func (w Write) Aborts(refusal error) (t record.Transaction, aborts bool) {
	first := record.Batch(w.Batches)
	whole := len(first) >= record.HeaderSize
	switch {
	case whole && first.HasSequence() && errcode.From(refusal).Retriable():
		return t, false
	case w.In != nil:
		return *w.In, true
	case whole && first.IsTransactional() && first.ProducerID() >= 0:
		return first.Transaction(), true
	}
	return t, false
}

// Write authorizes a write. The topic's pipeline routes with the permissions of whoever set it.
func (p *Producers) Write(ctx context.Context, w Write) error {
	if p.Off() {
		return nil
	}
	if err := p.Allow(ctx, auth.Write, auth.Topic.Named(w.Topic)); err != nil {
		return err
	}
	if w.In != nil {
		if err := p.Transaction(ctx, *w.In); err != nil {
			return err
		}
	}
	return p.batches(ctx, w.Batches)
}

// batches authorizes the producer ids of batches. It leaves malformed batches to the write path, except for the header
// of the first, whose transaction that path would abort.
func (p *Producers) batches(ctx context.Context, body []byte) error {
	if len(body) < record.HeaderSize {
		return nil
	}
	last := record.Batch(body)
	if err := p.batch(ctx, last); err != nil {
		return err
	}
	for b, malformed := range record.All(body) {
		if malformed != nil {
			break
		}
		if b.ProducerID() != last.ProducerID() || b.IsTransactional() != last.IsTransactional() {
			if err := p.batch(ctx, b); err != nil {
				return err
			}
		}
		last = b
	}
	return nil
}

func (p *Producers) batch(ctx context.Context, b record.Batch) error {
	pid := b.ProducerID()
	switch {
	case pid < 0:
		return nil
	case b.IsTransactional():
		return p.Transaction(ctx, b.Transaction())
	case !p.Image().GaveProducerID(pid) && p.enforces(): // its owner may not be known here yet
		if err := p.Refresh(ctx); err != nil {
			return err
		}
	}
	owner := p.Image().Access().ProducerOwner(pid)
	if owner == "" || owner == auth.PrincipalOf(ctx) { // ids from before authentication have no owner
		return nil
	}
	return p.require(ctx, auth.Write, producerID.Named(strconv.FormatInt(pid, 10)), p.enforces(),
		func(*auth.Identity) bool { return false })
}

// Transaction requires write on the transactional id of t. The denial names the producer id, which the caller knows.
func (p *Producers) Transaction(ctx context.Context, t record.Transaction) error {
	if !p.enforces() { // the log mode reports the same permission when the id is initialized
		return nil
	}
	if err := p.Authenticated(ctx); err != nil {
		return err
	}
	name, ok := p.transactionalIDs.get(t.ProducerID)
	if !ok {
		var err error
		if name, err = p.TransactionalID(ctx, t); err != nil {
			return err
		}
		p.transactionalIDs.put(t.ProducerID, name)
	}
	if p.Permits(ctx, auth.Write, auth.TransactionalID.Named(name)) {
		return nil
	}
	return p.require(ctx, auth.Write, auth.TransactionalID.Named("of transaction "+t.String()), true,
		func(*auth.Identity) bool { return false })
}

// MayFail reports whether a refused write of the caller may abort t. If that cannot be decided now, Refused reports the
// write when the same principal commits through this broker.
func (p *Producers) MayFail(ctx context.Context, t record.Transaction) bool {
	err := p.Transaction(ctx, t)
	if err != nil && errcode.From(err).Retriable() {
		p.refused.put(refusedWrite{auth.PrincipalOf(ctx), t}, true)
	}
	return err == nil
}

// Refused reports whether MayFail has postponed the caller's abort of t.
func (p *Producers) Refused(ctx context.Context, t record.Transaction) bool {
	refused, _ := p.refused.get(refusedWrite{auth.PrincipalOf(ctx), t})
	return refused
}

// ClearRefusal is called when t has ended, because the next transaction may have the same producer id and epoch.
func (p *Producers) ClearRefusal(ctx context.Context, t record.Transaction) {
	p.refused.put(refusedWrite{auth.PrincipalOf(ctx), t}, false)
}
