package coordinator

import (
	"log/slog"
	"testing"

	"github.com/wasmill/wasmill/core/consumergroup"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/statelog/statelogtest"
)

// two is a topic "a" of two partitions.
type two struct{}

func (two) Topic(name string) consumergroup.Topic {
	if name != "a" {
		return consumergroup.Topic{}
	}
	return consumergroup.Topic{ID: 1, Partitions: 2}
}

func (two) Rack(consumergroup.Partition) string { return "" }

func coordinate(l *statelogtest.Leader) *Coordinator {
	return New(l, two{}, slog.New(slog.DiscardHandler))
}

// ask demands an answer.
func ask(t *testing.T, c *Coordinator, r Request) *Answer {
	t.Helper()
	if r.Group == "" {
		r.Group = "g"
	}
	answer, err := c.Serve(t.Context(), &r)
	if err != nil {
		t.Fatalf("%s: %v", r.Do, err)
	}
	return answer
}

func refused(t *testing.T, c *Coordinator, r Request, want errcode.Code) {
	t.Helper()
	r.Group = "g"
	if _, err := c.Serve(t.Context(), &r); !errcode.Is(err, want) {
		t.Errorf("%s: %v, want %v", r.Do, err, want)
	}
}
