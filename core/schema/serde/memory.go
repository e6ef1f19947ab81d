package serde

import (
	"context"
	"errors"
	"time"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
	"github.com/wasmill/wasmill/core/schema"
	"github.com/wasmill/wasmill/core/schema/workmem"
	"github.com/wasmill/wasmill/wasm/pipeline"
)

// maxScratchBytes is the most that a session retains between two conversions, where no budget counts it.
const maxScratchBytes = workmem.FreeBytes

// statefulWait limits a stateful stage's wait for room for JSON. Its derivation then retries.
const statefulWait = 5 * time.Second

// metered runs a check or a conversion within the budgets. The error is that of the budgets; see workmem.Meter.Run. A panic
// only ends the run, because a stored record would otherwise stop the broker after every start.
func (s *Session) metered(convert func()) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.scratch = schema.Scratch{}
			err = &pipeline.AbortError{Err: errcode.New(errcode.InvalidRecord, "cannot apply the schema of a record: internal error: %v", p)}
		}
	}()
	s.scratch.Meter = &s.meter
	err = s.meter.Run(s.ctx, convert)
	if s.scratch.Size() > maxScratchBytes {
		s.scratch = schema.Scratch{}
	}
	if err != nil {
		return lackOfMemory(err)
	}
	return nil
}

// lackOfMemory ends the run. Even a record that can never fit is not left to on_error, which could drop it or pass it
// unchanged: a broker with more memory would convert it, and repeated runs must have the same result.
func lackOfMemory(err error) error {
	if errors.Is(err, workmem.ErrTooLarge) {
		err = errcode.New(errcode.InvalidRecord, "cannot apply the schema of a record: %w", err)
	}
	return &pipeline.AbortError{Err: err}
}

// encode runs a conversion that appends a key or a value. The result is valid until the next call.
func (s *Session) encode(convert func(dst []byte) ([]byte, error)) (value []byte, err error) {
	if lack := s.metered(func() { value, err = convert(s.encoded[:0]) }); lack != nil {
		return nil, lack
	}
	if cap(value) <= maxScratchBytes {
		s.encoded = value
	}
	return value, err
}

// decodedMemory accounts for the buffer to which one run of a stage appends JSON. The run keeps it until the stage ends.
type decodedMemory struct {
	budget   *admission.Budget // nil: no limit
	stateful bool              // see Stage.Stateful
	held     int64
}

// cover holds memory for a buffer without waiting. If that fails, it returns the amount that is missing.
func (d *decodedMemory) cover(buffer []byte) (missing int64) {
	if d.budget == nil || cap(buffer) <= workmem.FreeBytes {
		return 0
	}
	size := int64(cap(buffer))
	if d.held > 0 {
		if missing = d.budget.Clip(size) - d.held; missing > 0 && !d.budget.Overdraw(missing, 0) {
			return missing
		}
		d.held += max(missing, 0)
		return 0
	}
	// The buffer will hold the input of a module call and one more record. With records of a similar size, the run
	// therefore acquires memory only once.
	const callBytes = 1 << 20
	if missing = d.budget.Clip(max(size, callBytes, 3*int64(len(buffer)))); !d.budget.TryAcquire(missing) {
		return missing
	}
	d.held = missing
	return 0
}

// await waits for the missing amount. A run that already holds memory is refused instead, because two such runs could
// wait for each other.
func (d *decodedMemory) await(ctx context.Context, missing int64) error {
	if d.held > 0 {
		return d.budget.Refusal(nil)
	}
	if d.stateful {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, statefulWait)
		defer cancel()
	}
	err := d.budget.Acquire(ctx, missing)
	if err == nil {
		d.held = missing
	}
	return err
}

func (d *decodedMemory) release() {
	if d.held > 0 {
		d.budget.Release(d.held)
		d.held = 0
	}
}

// decode runs a conversion that appends JSON. If the result finds no room, it is discarded and made again after the
// wait.
func (s *Session) decode(convert func() ([]byte, error)) (text []byte, err error) {
	for {
		var missing int64
		if lack := s.metered(func() {
			if text, err = convert(); err == nil {
				missing = s.decoded.cover(text)
			}
		}); lack != nil {
			return nil, lack
		}
		if err != nil || missing == 0 {
			return text, err
		}
		text = nil
		if err := s.decoded.await(s.ctx, missing); err != nil {
			return nil, lackOfMemory(err)
		}
	}
}
