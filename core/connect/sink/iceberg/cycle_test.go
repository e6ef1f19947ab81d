package iceberg

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/wasmill/wasmill/core/connect/sink"
)

// leaderships is a source that knows only which partitions the broker leads.
type leaderships struct {
	sink.Source
	led []int32
}

func (l *leaderships) Led() ([]int32, int32, error) { return l.led, 2, nil }

func TestFailingCycleEndsForANewPartition(t *testing.T) {
	t.Parallel()
	source := &leaderships{led: []int32{0}}
	c := &cycle{Runner: &Runner{Options: sink.Options{Source: source, Logger: slog.New(slog.DiscardHandler)}}, led: source.led}
	attempts := 0
	err := c.persist(t.Context(), func() error {
		switch attempts++; attempts {
		case 2:
			source.led = []int32{0, 1}
		case 3:
			return nil
		}
		return errors.New("the catalog refuses the commit")
	})
	if !errors.Is(err, errNewPartition) || attempts != 2 {
		t.Errorf("got %v after %d attempts, want %v after 2", err, attempts, errNewPartition)
	}
	if err := c.persist(t.Context(), func() error { return nil }); err != nil {
		t.Errorf("the first attempt to commit what was read gets %v", err)
	}
}
