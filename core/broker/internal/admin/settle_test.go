package admin

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/metadata"
)

// TestSettlerTriesAgain: what the metadata could not be told is told later, although nothing is new.
func TestSettlerTriesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		attempts, settled := 0, []metadata.SettleDerivation{{ID: 7, Version: 2}}
		s := &Settler{
			due: make(chan struct{}, 1), Every: time.Minute, Logger: slog.New(slog.DiscardHandler), Lifetime: ctx,
			Settled: func() []metadata.SettleDerivation { return settled },
			Propose: func(_ context.Context, c metadata.Command) (metadata.Result, error) {
				if attempts++; attempts < 3 {
					return metadata.Result{}, errors.New("the disk is full")
				}
				if got := c.(metadata.SettleDerivation); got.ID != 7 || got.Version != 2 {
					t.Errorf("proposed was %+v", got)
				}
				settled = nil
				return metadata.Result{}, nil
			},
		}
		s.Notify()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			s.Run()
		}()
		time.Sleep(time.Hour) // of the bubble: no time passes
		cancel()
		<-ended
		if attempts != 3 {
			t.Errorf("%d attempts, want 3", attempts)
		}
	})
}
