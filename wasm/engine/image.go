package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wasmill/wasmill/wasm/abi"
)

// image is an instance as it was before its first batch. Every failure costs a new instance, and an interpreter can take a
// second to import its libraries. So once a module with abi.ExportRestorable has failed, its new instances are copies.
type image struct {
	memory []byte
	uptime monotonicClock
}

// start makes a further instance. A module sees the clock and random bytes while it starts, so it may not do what it did for the
// first one.
func (p *Pool) start(ctx context.Context) (*instance, error) {
	in, err := p.startOrRestore(ctx)
	if errors.As(err, new(*GuestError)) {
		p.sandbox.noteFailure(err)
		return nil, fmt.Errorf("%w: %s", ErrStart, err.Error()) // not wrapped: records would get on_error unseen
	}
	if err == nil {
		in.mask = p.mask // inputs are measured with it
	}
	return in, err
}

func (p *Pool) startOrRestore(ctx context.Context) (*instance, error) {
	if saved := p.image.Load(); saved != nil {
		return p.restore(ctx, saved)
	}
	in, err := p.code.start(ctx, p.sandbox)
	// Copies of an instance that has drawn random bytes would all have the same secrets and ids.
	if err == nil && p.code.probation.active.Load() && !in.call.drewAtStart &&
		slices.Contains(p.code.info.Exports, abi.ExportRestorable) {
		p.saveImage(in)
	}
	return in, err
}

// saveImage counts an image as memory of instances. It does nothing if there is no room.
func (p *Pool) saveImage(in *instance) {
	e, mem := p.code.engine, in.mod.Memory()
	if !e.budget.take(&e.budget.memory, int64(mem.Size()), e.opts.TotalMemoryBytes) {
		return
	}
	view, _ := mem.Read(0, mem.Size())
	saved := &image{bytes.Clone(view), in.call.uptime}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || !p.image.CompareAndSwap(nil, saved) {
		e.budget.memory.Add(-int64(len(view)))
	}
}

func (p *Pool) dropImage() {
	if saved := p.image.Swap(nil); saved != nil {
		p.code.engine.budget.memory.Add(-int64(len(saved.memory)))
	}
}

// restore takes a turn, because copying is not metered.
func (p *Pool) restore(ctx context.Context, saved *image) (in *instance, err error) {
	err = p.code.engine.turns.do(ctx, func() error {
		if in, err = p.code.newInstance(ctx, p.sandbox); err != nil {
			return err
		}
		mem := in.mod.Memory()
		if _, grown := mem.Grow((uint32(len(saved.memory)) - mem.Size()) / abi.PageSize); !grown {
			defer in.close()
			return in.guestError("start", errDenied)
		}
		mem.Write(0, saved.memory)
		in.call.uptime = saved.uptime
		return nil
	})
	if err != nil {
		return nil, err
	}
	chargeInstance(ctx)
	return in, nil
}
