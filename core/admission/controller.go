// Package admission bounds the memory that requests hold while they are worked on. One total is divided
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
	"fmt"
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
	total int64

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
	inbound.limit /= 2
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

// New divides total bytes, at least MinTotal.
func New(total int64) (*Controller, error) {
	if total < MinTotal {
		return nil, fmt.Errorf("admission: %d bytes of request memory are too few; set at least %d", total, MinTotal)
	}
	s := Divide(total)
	c := &Controller{
		total: total,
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
	c.Guests, c.Schemas = c.guests(), newSchemas(total)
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
	Budget       string // its name: answers, bodies, unpack, appends or one of Schemas
	InUse, Limit int64  // bytes
}

// Usage is the state of every budget, in the order in which requests take from them.
func (c *Controller) Usage() []Usage { return usageOf(c.Answers, c.Bodies, c.Unpack, c.Appends) }

func usageOf(budgets ...*Budget) []Usage {
	var all []Usage
	for _, b := range budgets {
		all = append(all, Usage{Budget: b.rule.name, InUse: b.InUse(), Limit: b.Limit()})
	}
	return all
}
