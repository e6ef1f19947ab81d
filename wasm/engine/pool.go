package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wasmill/wasmill/wasm/abi"
	"github.com/wasmill/wasmill/wasm/redpanda"
)

// PoolOptions say what a pool is for. Pools of the same module with equal options are one, unless they are Private.
type PoolOptions struct {
	Label  string // for errors, logs and metrics: "redact@2"
	Config []byte // a JSON object, or empty
	Limits Limits
	// Topic is where the records come from and Output where those go that no action sends elsewhere; empty: to Topic.
	// Modules that were built for Redpanda see both.
	Topic, Output string
	// NoLog keeps everything out of the module's log, also why it fails: the module chooses those words.
	NoLog bool
	// Trial keeps the instances apart from those whose output is used: a module may remember what it has seen.
	Trial bool
	// NoMetrics discards what the module passes to metric_add.
	NoMetrics bool
	// Private gives the caller instances of its own, which Close frees. A module can remember records, so whoever
	// shares an instance can read them.
	Private bool
	// Scope names the users that may share the pool.
	Scope string
	// LogTopic, LogWrite and LogTables are Topic, Write and Tables of the module's log lines.
	LogTopic  string
	LogWrite  bool
	LogTables string
	// Secrets are values in Config that must not appear in errors, logs or metric names.
	Secrets []string
}

type poolKey struct {
	label, config   string
	limits          Limits
	topic, output   string // empty for modules that do not see them
	noLog, trial    bool
	noMetrics       bool
	scope, logTopic string
	logWrite        bool
	logTables       string
	secrets         string
	private         uint64 // unique for a private pool; otherwise 0
}

// Pool lends instances of one module with one configuration. Safe for concurrent use.
type Pool struct {
	code     *code
	key      poolKey
	sandbox  *sandbox
	limits   abi.Limits
	mask     abi.Mask
	slots    chan struct{} // one token per instance that is in use
	searches chan struct{} // one token per call of Search; fewer than slots where there are several
	drained  chan struct{} // closed when the pool is closed and no instance is left
	refs     int           // guarded by code.mu
	finished bool          // likewise: it has no references and will get none

	image atomic.Pointer[image] // may be nil; set under mu

	// shutdown refuses new calls and frees what is idle; drained is closed when the last call has ended.
	// Idempotent.
	shutdown func()

	// mu covers the fields below: whether the pool is closed, and which instances are idle or in use. No
	// instance is started, run or closed under it.
	mu      sync.Mutex
	closed  bool
	inUse   int
	idle    []*instance // the last one used is used first: its memory is likely in the CPU cache
	spare   int         // of idle, from the front: not needed since the last rest
	timer   *time.Timer // calls rest
	resting bool        // it will
}

// Pool returns the pool for opts. It starts the first instance, so that a configuration that the module
// refuses is an error here. The caller owns one reference and must Close it exactly once.
func (m *Module) Pool(ctx context.Context, opts PoolOptions) (*Pool, error) {
	c := m.code
	raw, values, err := parseConfig(opts.Config)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", opts.Label, err)
	}
	limits := opts.Limits
	limits.Answer = limits.Answer.WithDefaults()
	limits.MemoryBytes = cmp.Or(limits.MemoryBytes, c.engine.opts.DefaultMemoryBytes)
	limits.FuelPerRecord = cmp.Or(limits.FuelPerRecord, abi.DefaultFuelPerRecord)
	limits.FuelPerBatch = cmp.Or(limits.FuelPerBatch, max(abi.DefaultFuelPerBatch, 4*limits.FuelPerRecord))
	if most := c.engine.opts.MaxMemoryBytes; limits.MemoryBytes < abi.PageSize || limits.MemoryBytes > most {
		return nil, fmt.Errorf("%s: memory limit of %d bytes is not within %d and %d", opts.Label, limits.MemoryBytes, abi.PageSize, most)
	}
	key := poolKey{
		label: opts.Label, config: string(raw), limits: limits,
		noLog: opts.NoLog, noMetrics: opts.NoMetrics, trial: opts.Trial,
		scope: opts.Scope, logTopic: opts.LogTopic, logWrite: opts.LogWrite, logTables: opts.LogTables,
		secrets: fmt.Sprintf("%q", opts.Secrets),
	}
	if opts.Private {
		key.private = c.engine.privatePools.Add(1)
	}
	if c.info.ABI == redpanda.Name {
		key.topic, key.output = opts.Topic, cmp.Or(opts.Output, opts.Topic)
	}
	if err := c.enter(); err != nil {
		return nil, err
	}
	defer c.starting.Done()
	if p := c.join(key); p != nil {
		return p, nil
	}
	sandbox := c.newSandbox(c.engine.opts.Observer, opts.Label, raw, limits.MemoryBytes)
	sandbox.config, sandbox.log.off, sandbox.noMetrics = values, opts.NoLog, opts.NoMetrics
	sandbox.log.topic, sandbox.log.write, sandbox.log.tables = opts.LogTopic, opts.LogWrite, opts.LogTables
	sandbox.secrets = newSecrets(opts.Secrets)
	if c.info.ABI == redpanda.Name {
		if err := sandbox.adopt(redpanda.Topics{Input: key.topic, Output: key.output}); err != nil {
			return nil, err
		}
	}
	first, err := c.start(ctx, sandbox)
	if err != nil {
		return nil, err
	}
	p := &Pool{
		code: c, key: key, sandbox: sandbox, limits: limits.Answer, mask: first.mask,
		slots: make(chan struct{}, c.engine.opts.MaxInstances), searches: make(chan struct{}, max(c.engine.opts.MaxInstances/2, 1)),
		drained: make(chan struct{}), idle: []*instance{first},
	}
	p.shutdown = sync.OnceFunc(p.stop)
	p.timer = time.AfterFunc(c.engine.opts.IdleAfter, p.rest)
	p.resting = true
	return c.adopt(p)
}

// enter keeps the engine's Close from freeing the code under a pool that is being made.
func (c *code) enter() error {
	c.engine.mu.Lock()
	defer c.engine.mu.Unlock()
	if c.engine.closed {
		return ErrClosed
	}
	c.starting.Add(1)
	return nil
}

// join takes a reference to an existing pool; nil when there is none.
func (c *code) join(key poolKey) *Pool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pools[key]
	if p != nil {
		p.refs++
	}
	return p
}

// adopt enters p into the table of pools. If another goroutine has entered an equal one meanwhile, p is
// closed and that one is returned; if the engine was closed, p is closed.
func (c *code) adopt(p *Pool) (*Pool, error) {
	e := c.engine
	e.mu.Lock()
	c.mu.Lock()
	other, closed := c.pools[p.key], e.closed
	if !closed && other == nil {
		c.refs++
		p.refs = 1
		c.pools[p.key] = p
	} else if !closed {
		other.refs++
	}
	c.mu.Unlock()
	e.mu.Unlock()
	if closed || other != nil {
		p.shutdown()
		if closed {
			return nil, ErrClosed
		}
		return other, nil
	}
	return p, nil
}

// start makes an instance that is ready for batches.
func (c *code) start(ctx context.Context, s *sandbox) (*instance, error) {
	in, err := c.instantiate(ctx, s)
	if err != nil {
		return nil, err
	}
	if err = in.configure(); err == nil && in.memory.denied() {
		err = in.guestError("init", errDenied)
	}
	in.call.tank.charge()
	chargeInstance(ctx)
	if err != nil {
		c.probation.discard(ctx, in)
		return nil, err
	}
	return in, nil
}

// Label is the name that the pool was made with.
func (p *Pool) Label() string { return p.key.label }

// Mask is what the module reads with this configuration.
func (p *Pool) Mask() abi.Mask { return p.mask }

// Process gives one batch to an instance and appends the checked actions to dst; their bytes belong to
// arena and to in. It ends with ctx, and at the latest when the call's fuel is used up. use sums up all calls for
// the same batch. When the module fails, the error is a *GuestError and the instance is discarded; the caller repeats the
// call with fewer records, if there were several.
func (p *Pool) Process(ctx context.Context, in *abi.Input, use *Usage, arena *abi.Arena, dst []abi.Action) ([]abi.Action, error) {
	instance, size, err := p.prepare(ctx, in, use)
	if err != nil {
		return dst, err
	}
	// A batch that fails is repeated by the caller. One record is repeated here if earlier ones may have broken the instance.
	for retry := len(in.Records) == 1 && instance.used; ; retry = false {
		begin, c := time.Now(), instance.call
		limit := p.key.limits.next(use.Endless)
		extra := extraFuel(limit.Limit, len(in.Records), size)
		limit.Limit += extra
		c.tank.fill(ctx, limit, begin)
		c.notes.hold = len(in.Records) > 1 || retry || use.Trial != nil
		dst, err = instance.run(in, size, p.limits, arena, dst)
		took := time.Since(begin)
		use.add(c.tank.used(), extra, took, err)
		use.charge(&c.tank)
		retry = retry && err != nil && errors.As(err, new(*GuestError)) && !IsOutOfFuel(err)
		c.settle(len(in.Records) > 1 || retry, use.Trial, err)
		if use.Trial == nil {
			p.sandbox.observer.Call(p.key.label, took, len(in.Records), size, err)
		}
		if err == nil {
			p.code.probation.pass(instance)
			p.releaseFor(use, instance)
			return dst, nil
		}
		p.code.probation.discard(ctx, instance)
		if !retry {
			break
		}
		if in.State != nil {
			in.State.Undo()
		}
		if instance, err = p.start(ctx); err != nil {
			break
		}
	}
	p.release(nil)
	return dst, err
}

// prepare returns an instance for a call, and the size of its input.
func (p *Pool) prepare(ctx context.Context, in *abi.Input, use *Usage) (*instance, int, error) {
	size, err := in.Size(p.mask)
	if err != nil {
		return nil, 0, err
	}
	instance, err := p.acquireFor(ctx, use)
	if err == nil && use.Took == 0 {
		p.code.probation.admit(ctx, instance)
	}
	return instance, size, err
}

// Search is Process for calls that look for the records of a batch on which the module fails. Most of them fail, and
// each failure costs a new instance: they take half of the instances at most, so that batches on which the module
// does not fail find others, however many that make it fail are under way.
func (p *Pool) Search(ctx context.Context, in *abi.Input, use *Usage, arena *abi.Arena, dst []abi.Action) ([]abi.Action, error) {
	select {
	case p.searches <- struct{}{}:
	case <-ctx.Done():
		return dst, p.notAwaited(ctx)
	}
	defer func() { <-p.searches }()
	return p.Process(ctx, in, use, arena, dst)
}

func (p *Pool) notAwaited(ctx context.Context) error {
	return fmt.Errorf("%s: waiting for an instance: %w", p.key.label, ctx.Err())
}

func (p *Pool) acquire(ctx context.Context) (*instance, error) {
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, p.notAwaited(ctx)
	}
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		<-p.slots
		return nil, ErrClosed
	}
	p.inUse++
	if n := len(p.idle); n > 0 {
		in := p.idle[n-1]
		p.idle[n-1] = nil
		p.idle = p.idle[:n-1]
		p.spare = min(p.spare, n-1)
		p.mu.Unlock()
		return in, nil
	}
	p.mu.Unlock()
	in, err := p.start(ctx)
	if err != nil {
		p.release(nil)
		return nil, err
	}
	return in, nil
}

// release gives back a slot, with its instance unless that is nil.
func (p *Pool) release(in *instance) {
	p.mu.Lock()
	keep := in != nil && !p.closed
	if keep {
		p.idle = append(p.idle, in)
		p.restLaterLocked()
	}
	p.mu.Unlock()
	if in != nil && !keep {
		in.close()
	}
	p.mu.Lock()
	p.inUse--
	drained := p.closed && p.inUse == 0
	p.mu.Unlock()
	<-p.slots
	if drained {
		close(p.drained)
	}
}

// Close drops one reference. After the last one, a shared pool keeps its instances for a while, for the next fetch with
// the same ad-hoc pipeline. The number of such pools is bounded, because each fetch may name different stages.
func (p *Pool) Close() {
	p.code.mu.Lock()
	p.refs--
	unused := p.refs == 0
	p.code.mu.Unlock()
	if !unused {
		return
	}
	if p.key.private != 0 {
		p.finish()
		return
	}
	if old := p.code.engine.keep(p); old != nil {
		old.finish()
	}
	p.mu.Lock()
	p.restLaterLocked()
	p.mu.Unlock()
}

// finish frees a pool without references. It waits for calls under way.
func (p *Pool) finish() {
	p.code.mu.Lock()
	over := p.refs == 0 && !p.finished
	if over {
		p.finished = true
		if p.code.pools[p.key] == p {
			delete(p.code.pools, p.key)
		}
	}
	p.code.mu.Unlock()
	if !over {
		return
	}
	p.shutdown()
	<-p.drained
	p.code.engine.release(p.code)
}

func (p *Pool) stop() {
	p.mu.Lock()
	p.closed = true
	p.timer.Stop()
	idle := p.idle
	p.idle, p.spare = nil, 0
	none := p.inUse == 0
	p.mu.Unlock()
	p.dropImage()
	for _, in := range idle {
		in.close()
	}
	if none {
		close(p.drained)
	}
}

// Observer is what the pool reports to.
func (p *Pool) Observer() Observer { return p.sandbox.observer }
