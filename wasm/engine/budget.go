package engine

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
)

// ErrFull means that all modules together have as much memory, or machine code, as they may. No module is at fault: the same
// call may succeed later.
var ErrFull = errors.New("the total limit for all modules is reached")

// budget is what all modules share. What nobody uses at the moment is given up for those who need some.
type budget struct {
	memory atomic.Int64 // linear memory of all instances, bytes
	code   atomic.Int64 // machine code of all modules, bytes
}

// takeMemory reserves n bytes for an instance; false when there is no room, not even without the instances that are idle.
func (e *Engine) takeMemory(n int64) bool {
	if e.budget.take(&e.budget.memory, n, e.opts.TotalMemoryBytes) {
		return true
	}
	for _, p := range e.pools() {
		p.closeIdle()
	}
	return e.budget.take(&e.budget.memory, n, e.opts.TotalMemoryBytes)
}

// Hold counts n bytes that were made of records as memory of modules, or gives them back when n is negative; false when there is
// no room.
func (p *Pool) Hold(n int64) bool { return n == 0 || p.code.engine.takeMemory(n) }

func (*budget) take(used *atomic.Int64, n, most int64) bool {
	if used.Add(n) <= most {
		return true
	}
	used.Add(-n)
	return false
}

// takeCode reserves n bytes of machine code, if need be by freeing modules that are idle, and pools that nobody uses, which keep
// modules from being idle.
func (e *Engine) takeCode(n int64) error {
	for !e.budget.take(&e.budget.code, n, e.opts.TotalCodeBytes) {
		var longest *code
		var pool *Pool
		e.mu.Lock()
		if len(e.idle) > 0 {
			longest = e.idle[0]
			e.dropLocked(longest)
		} else if len(e.unused) > 0 {
			pool, e.unused = e.unused[0], e.unused[1:]
		}
		e.mu.Unlock()
		switch {
		case longest != nil:
			longest.destroy()
		case pool != nil:
			pool.finish()
		default:
			return fmt.Errorf("%w: %d bytes of machine code, %d more are needed", ErrFull, e.opts.TotalCodeBytes, n)
		}
	}
	return nil
}

// pools are those of all modules at the moment.
func (e *Engine) pools() []*Pool {
	e.mu.Lock()
	defer e.mu.Unlock()
	var all []*Pool
	for _, c := range e.codes {
		all = append(all, c.allPools()...)
	}
	return all
}

// closeIdle ends the instances that no call uses.
func (p *Pool) closeIdle() {
	p.dropImage()
	p.mu.Lock()
	idle := p.idle
	p.idle, p.spare = nil, 0
	p.mu.Unlock()
	for _, in := range idle {
		in.close()
	}
}

// rest is called now and then while the pool has instances: it ends those that were not needed since the last time, and the
// pool itself when it has no user and was not needed.
func (p *Pool) rest() {
	p.mu.Lock()
	spare := slices.Clone(p.idle[:p.spare]) // the last one used is used first: these were not
	p.idle = slices.Delete(p.idle, 0, p.spare)
	p.spare = len(p.idle)
	unused := p.inUse == 0 && len(p.idle) == 0
	p.resting = !unused && !p.closed
	if p.resting {
		p.timer.Reset(p.code.engine.opts.IdleAfter)
	}
	p.mu.Unlock()
	for _, in := range spare {
		in.close()
	}
	if unused {
		p.dropImage()
		p.finish()
	}
}

// restLaterLocked sees to it that rest is called.
func (p *Pool) restLaterLocked() {
	if !p.resting && !p.closed {
		p.resting = true
		p.timer.Reset(p.code.engine.opts.IdleAfter)
	}
}
