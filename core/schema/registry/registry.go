package registry

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/storage/statelog"
)

const (
	maxNameBytes = 255
	// maxCheckTime bounds the transitive checks of one request, for which other changes wait.
	maxCheckTime = 20 * time.Second
)

// Registry serves requests while this broker leads its partition. It is safe for concurrent use.
type Registry struct {
	// Recoveries, unless nil, returns metadata.Lineage.Recoveries. Set it before the first request.
	Recoveries func() int
	// Memory bounds compilations and compatibility checks. Nil means no limit. Set it before the first request.
	Memory *admission.Schemas

	leases    leases
	log       *statelog.Log[*change]
	state     atomic.Pointer[state]
	compiling chan struct{} // bounds the reads that compile schemas
}

type change struct {
	query
	err error
}

// New returns the registry of a partition, which is read when it is first used.
func New(p statelog.Partition) *Registry {
	r := &Registry{compiling: make(chan struct{}, 2)}
	r.log = statelog.New("schemas", p, statelog.Machine[*change]{
		Load:     r.load,
		CarryOut: r.carryOut,
		Count:    func() int { return r.state.Load().count() },
		Records:  func() []statelog.Record { return r.state.Load().records() },
	})
	return r
}

func (r *Registry) load(replay statelog.Replay) error {
	s := newState()
	err := replay(s.restore)
	if err == nil {
		r.leases.inherit()
		r.state.Store(s)
	}
	return err
}

// carryOut writes each change by itself, because changes are rare and can be large.
func (r *Registry) carryOut(waiting []*change, write func([]statelog.Record) error) error {
	for _, c := range waiting {
		if c.s = r.state.Load(); r.Recoveries != nil {
			c.recoveries = r.Recoveries()
		}
		c.nowMS = time.Now().UnixMilli()
		records, err := c.evaluate(r.Memory)
		if c.err = err; err != nil {
			continue
		}
		next, err := c.s.with(records)
		if err != nil {
			return err
		}
		store := func() error {
			err := write(records)
			if err == nil {
				r.state.Store(next)
			}
			return err
		}
		if next != c.s {
			err = r.leases.exclude(store)
		} else {
			err = store()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Serve carries out a request. A read sees every change that was acknowledged before it.
func (r *Registry) Serve(ctx context.Context, request *Request) (*Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, maxCheckTime)
	defer cancel()
	c := &change{query: query{Request: request, ctx: ctx}}
	if err := request.Check(); err != nil {
		return c.finish(err)
	}
	if request.Op.Changes() {
		if err := r.log.Submit(c); err != nil {
			return nil, err
		}
		if err := r.log.Confirm(); err != nil && (c.err != nil || c.s == r.state.Load()) {
			return nil, err // nothing was written, so the result may come from an outdated state
		}
		return c.finish(c.err)
	}
	if err := r.log.Load(); err != nil {
		return nil, err
	}
	if err := r.log.Confirm(); err != nil {
		return nil, err
	}
	c.s = r.state.Load() // a former leader keeps its state, so this one is never older than the confirmed one
	if request.Text != "" || request.Serialized {
		r.compiling <- struct{}{}
		defer func() { <-r.compiling }()
	}
	_, err := c.evaluate(r.Memory)
	answer, err := c.finish(err)
	if err == nil && request.TakesLease() {
		answer.Leased = r.leases.grant()
	}
	return answer, err
}

// ServeEmpty answers a request from a registry that has never been written to. It stores nothing.
func ServeEmpty(ctx context.Context, memory *admission.Schemas, request *Request) (*Answer, error) {
	q := &query{Request: request, s: newState(), ctx: ctx}
	err := request.Check()
	if err == nil {
		_, err = q.evaluate(memory)
	}
	return q.finish(err)
}

func (q *query) finish(err error) (*Answer, error) {
	var refusal *Refusal
	if errors.As(err, &refusal) {
		q.answer = Answer{Refusal: refusal}
	} else if err != nil {
		return nil, err
	}
	if q.s != nil {
		q.answer.LastID, q.answer.Revision = q.s.lastID, q.s.revision
	}
	return &q.answer, nil
}

// Check refuses a request that no state would accept.
func (r *Request) Check() error {
	invalid := func(name string) bool {
		return len(name) > maxNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl)
	}
	switch {
	case reads[r.Op] == nil && changes[r.Op] == nil:
		return errcode.New(errcode.UnsupportedVersion, "unknown registry request %.32q; upgrade this broker", r.Op)
	case invalid(r.Subject) || r.Op == Register && r.Subject == "":
		return Refuse(InvalidSubject, "Invalid subject; use 1 to %d bytes without control characters.", maxNameBytes)
	case len(r.Text) > schema.MaxTextBytes:
		return Refuse(InvalidSchema, "Invalid schema: it is larger than %d bytes; split it.", schema.MaxTextBytes)
	case len(r.References) > schema.MaxReferences:
		return Refuse(InvalidSchema, "Invalid schema: it has more than %d references; merge some.", schema.MaxReferences)
	case slices.ContainsFunc(r.References, func(to schema.Reference) bool { return invalid(to.Name) || to.Name == "" }):
		return Refuse(InvalidSchema, "Invalid schema: give each reference a name of 1 to %d bytes.", maxNameBytes)
	}
	return nil
}

func timedOut(err error) error {
	return errcode.New(errcode.RequestTimedOut,
		"the compatibility check did not finish: %w; retry, or delete old versions", err)
}

// Maintain shortens the log.
func (r *Registry) Maintain() error { return r.log.Shorten() }
