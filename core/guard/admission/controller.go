// Package admission divides a broker's memory. Consumers lists every use of memory, a Plan assigns each its size,
// and a Controller has the budgets that enforce the sizes.
//
// The memory that requests hold while they are worked on is one total, which is divided
// among four budgets, so that none of them can take what another one needs: uploads do not keep readers
// from their answers, and slow readers do not keep records from being written. What does not fit is
// refused with OVERLOADED and the time after which another attempt is worth while; this package is the
// only place where that is decided.
//
// A request takes from the budgets in the order in which a Controller lists them, and of each only once
// at a time. Nobody who holds a part of a later budget waits for an earlier one, so no two requests can
// wait for each other.
package admission

import (
	"context"
	"fmt"
	"math/bits"
	"time"
)

// DefaultTotal is the total of a broker without configuration, in bytes.
const DefaultTotal = 512 << 20

// MinTotal is the least total that can be divided, in bytes.
const MinTotal = 64 << 10

// queueWait is how long a request waits for its turn before it is refused. It is longer than a group
// commit takes on a slow disk, and shorter than clients wait for an answer.
const queueWait = 5 * time.Second

// patient is the wait of those whose turn is sure to come: whoever is before them is at work and waits for
// no client, at most for an append, whose wait is bounded.
const patient time.Duration = -1

// Times after which a refused request is worth another attempt. Bodies leave the broker within one group
// commit; the others at the pace of a reader or of the disk.
const (
	retryBodies = 250 * time.Millisecond
	retryOthers = time.Second
)

// Controller is the budgets of one broker.
type Controller struct {
	plan *Plan // a pointer keeps the type comparable

	// Answers bounds fetched records until they are written to their readers, in whatever form. A fetch
	// waits for its turn.
	Answers *Budget
	// Bodies bounds the bodies of requests from their arrival until the answer. It never waits: a client
	// that is refused at once costs nothing.
	Bodies *Budget
	// Unpack bounds what batches are decompressed and decoded to. Batches wait for their turn, however long.
	Unpack *Budget
	// Appends bounds the entries that Raft has not yet answered for, of all partitions together. Most of
	// these bytes are a request's body and counted there too; those that pipelines and derivations make
	// are not. Requests wait for their turn.
	Appends *Budget

	// Guests bounds what requests hold while modules work on them.
	Guests Guests
	// Schemas bounds schema work.
	Schemas Schemas

	// Webhooks, Links and KafkaBodies are parts of Bodies, and Streams is a part of Answers. Their users are not
	// authenticated, or hold memory while they wait, and must not crowd out other requests.
	Webhooks, Links, KafkaBodies, Streams *Budget
	// MaxWebhookBytes is the largest body of a webhook. It may be lowered before the controller is used.
	MaxWebhookBytes int

	// Sinks and SinkReplies are in addition to the total, because a sink holds memory for as long as an outage lasts.
	// They are budgets of NewQueue.
	Sinks, SinkReplies *Budget
}

// Compile runs a compilation of a module when the compiler's memory is free. See TurnsBelow.
func (c *Controller) Compile(ctx context.Context, compile func() error) error {
	if turn := c.Schemas.Oversized; c.Plan().takesTurns() {
		if err := turn.Acquire(ctx, turn.Limit()); err != nil {
			return fmt.Errorf("wait for the compiler's memory: %w", ctx.Err())
		}
		defer turn.Release(turn.Limit())
	}
	return compile()
}

// Guests are parts of the budgets for requests that modules work on. Nobody knows how long that takes: the other half of each
// budget is left to requests without.
type Guests struct {
	Answers, Unpack *Budget
	Bodies          *Budget // of what is held of Controller.Bodies already
	// Inbound is Unpack for records that one pipeline passes to another. It is separate from Controller.Unpack, of which
	// the request may hold a share.
	Inbound *Budget
}

func (c *Controller) guests() Guests {
	bodies := c.Bodies.rule
	bodies.full, bodies.limit = "request bodies that wait for modules", bodies.limit/2
	inbound := c.Unpack.rule
	inbound.name, inbound.limit = Inbound, c.Plan().Size(Inbound)
	return Guests{
		Answers: c.Answers.Sub(c.Answers.Limit() / 2), Unpack: c.Unpack.Sub(c.Unpack.Limit() / 2), Bodies: newBudget(bodies),
		Inbound: newBudget(inbound),
	}
}

// One is the part of one pipeline, or of others that share it. What does not come to an end there leaves room for the rest.
func (g Guests) One() Guests {
	half := func(b *Budget) *Budget { return b.Sub(b.Limit() / 2) }
	return Guests{Answers: half(g.Answers), Unpack: half(g.Unpack), Bodies: half(g.Bodies), Inbound: half(g.Inbound)}
}

// Shares says how many bytes of a total each budget gets.
type Shares struct {
	Answers, Bodies, Unpack, Appends int64
}

// Divide divides a total: half for bodies, a quarter for answers, an eighth each for unpacking and
// appends.
func Divide(total int64) Shares {
	return Shares{Bodies: total / 2, Answers: total / 4, Unpack: total / 8, Appends: total / 8}
}

// New returns the budgets of a broker without a memory limit. Requests have total bytes, at least MinTotal.
func New(total int64) (*Controller, error) {
	return NewPlanned(NewPlan(Settings{Sizes: map[string]int64{Requests: total}}))
}

// Plan has the size of every consumer, including those that bound their memory themselves.
func (c *Controller) Plan() Plan {
	if c.plan == nil {
		return Plan{}
	}
	return *c.plan
}

// NewPlanned returns the budgets of a plan.
func NewPlanned(p Plan) (*Controller, error) {
	total := p.Size(Requests)
	if total < MinTotal {
		return nil, fmt.Errorf("admission: %d bytes of request memory are too few; set at least %d", total, MinTotal)
	}
	s := Divide(total)
	c := &Controller{
		plan: &p,
		Answers: newBudget(rule{
			name: "answers", limit: s.Answers, total: total, wait: queueWait, retry: retryOthers,
			full: "unsent fetch responses", advice: "ask for fewer bytes, or fetch again",
		}),
		Bodies: newBudget(rule{
			name: "bodies", limit: s.Bodies, total: total, retry: retryBodies,
			full: "request bodies in flight", advice: "retry this request",
		}),
		Unpack: newBudget(rule{
			name: "unpack", limit: s.Unpack, total: total, wait: patient, retry: retryOthers,
			full: "batches that are being decompressed", advice: "slow down and try again",
		}),
		Appends: newBudget(rule{
			name: "appends", limit: s.Appends, total: total, wait: queueWait, retry: retryOthers,
			full: "records that wait for the disk", advice: "slow down and try again",
		}),
	}
	c.Guests, c.Schemas = c.guests(), newSchemas(p)
	c.Webhooks, c.Links, c.KafkaBodies = c.Bodies.Sub(s.Bodies/4), c.Bodies.Sub(s.Bodies/4), c.Bodies.Sub(s.Bodies/2)
	c.Streams = c.Answers.Sub(s.Answers / 3)
	c.MaxWebhookBytes = 1 << (bits.Len64(uint64(min(c.Webhooks.Limit(), 1<<30))) - 1) // buffers are powers of two
	c.Sinks, c.SinkReplies = NewQueue(p.Size(Sinks)), NewQueue(p.Size(SinkReplies))
	return c, nil
}

// Default divides DefaultTotal.
func Default() *Controller {
	c, err := New(DefaultTotal)
	if err != nil {
		panic(err) // the default can be divided
	}
	return c
}

// Usage is one budget's state.
type Usage struct {
	Budget       string // its name: answers, bodies, unpack, appends or that of a Consumer
	InUse, Limit int64  // bytes; InUse is Unmeasured for a consumer that bounds its memory itself
}

// Unmeasured is the value of Usage.InUse if only the limit is known.
const Unmeasured = -1

// AllUsage is the state of every consumer that has memory of its own, with Requests divided as in Usage. The limits
// add up to Plan.Total.
func (c *Controller) AllUsage() []Usage {
	all := c.Usage()
	measured := map[string]*Budget{
		Decoded: c.Schemas.Decoded, SchemasSmall: c.Schemas.Small, SchemasLarge: c.Schemas.Large,
		SchemasOversized: c.Schemas.Oversized, Sinks: c.Sinks, SinkReplies: c.SinkReplies, Inbound: c.Guests.Inbound,
	}
	for _, consumer := range c.Plan().active {
		u := Usage{Budget: consumer.Name, InUse: Unmeasured, Limit: c.Plan().Counted(consumer.Name)}
		if b := measured[u.Budget]; b != nil {
			borrowed := b.Limit() - u.Limit
			u.InUse = max(b.InUse()-borrowed, 0)
		}
		if u.Limit > 0 && u.Budget != Requests {
			all = append(all, u)
		}
	}
	return all
}

// Usage is the state of the budgets for requests, in the order in which requests take from them.
func (c *Controller) Usage() []Usage { return usageOf(c.Answers, c.Bodies, c.Unpack, c.Appends) }

func usageOf(budgets ...*Budget) []Usage {
	var all []Usage
	for _, b := range budgets {
		all = append(all, Usage{Budget: b.rule.name, InUse: b.InUse(), Limit: b.Limit()})
	}
	return all
}
