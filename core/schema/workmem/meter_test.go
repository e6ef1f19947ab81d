package workmem

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/guard/admission"
)

func TestGrowingOperationsAllFinishWithinTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budgets := &admission.Default().Schemas
		var total atomic.Int64
		var wg sync.WaitGroup
		turn := make(chan struct{}) // interleaves the operations
		for range 20 {
			wg.Go(func() {
				const step, steps = 10 << 20, 20
				m, done := &Meter{Budgets: budgets}, 0
				err := m.Run(t.Context(), func() {
					for done = 0; done < steps && m.Charge(step) == nil; done++ {
						if now := total.Add(step); now > step*steps+budgets.Small.Limit() {
							t.Errorf("%d bytes are in use", now)
						}
						<-turn
					}
					total.Add(-step * int64(done))
				})
				if err != nil || done != steps {
					t.Errorf("%d steps: %v", done, err)
				}
			})
		}
		finished := make(chan struct{})
		go func() { wg.Wait(); close(finished) }()
		for {
			synctest.Wait()
			select {
			case turn <- struct{}{}:
			case <-finished:
				if n := budgets.Small.InUse() + budgets.Large.InUse(); n != 0 {
					t.Errorf("%d bytes are still held", n)
				}
				return
			}
		}
	})
}

func TestAFullBudgetDelaysOnlyLargeOperations(t *testing.T) {
	budgets := &admission.Default().Schemas
	budgets.Large.TryAcquire(budgets.Large.Limit())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	m := &Meter{Budgets: budgets}
	run := func(n int64) error { return m.Run(ctx, func() { _ = m.Charge(int(n)) }) }
	if err := run(1 << 20); err != nil {
		t.Errorf("small: %v", err)
	}
	if err := run(budgets.MaxBytes); !errcode.Is(err, errcode.Overloaded) {
		t.Errorf("large: %v", err)
	}
	if err := run(budgets.MaxBytes + 1); !errors.Is(err, ErrTooLarge) {
		t.Errorf("too large: %v", err)
	}
}

func TestOversizedOperationsTakeTurnsWithTheCompiler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory, err := admission.NewPlanned(admission.NewPlan(admission.Settings{Limit: 512 << 20}))
		if err != nil {
			t.Fatal(err)
		}
		budgets := &memory.Schemas
		var finished atomic.Int64
		run := func(n int64) {
			m := &Meter{Budgets: budgets}
			if err := m.Run(t.Context(), func() { _ = m.Charge(int(n)) }); err != nil {
				t.Errorf("%d bytes: %v", n, err)
			}
			finished.Add(n)
		}
		_ = memory.Compile(t.Context(), func() error {
			go run(128 << 20)
			synctest.Wait()
			go run(budgets.Large.Limit())
			synctest.Wait()
			if finished.Load() != budgets.Large.Limit() {
				t.Errorf("operations of %d bytes finished during a compilation, want only the large one", finished.Load())
			}
			return nil
		})
		synctest.Wait()
		if finished.Load() <= 128<<20 || budgets.Large.InUse()+budgets.Oversized.InUse() != 0 {
			t.Errorf("operations of %d bytes finished; usage %v", finished.Load(), memory.AllUsage())
		}
	})
}
