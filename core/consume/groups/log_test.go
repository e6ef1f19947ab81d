package groups

import (
	"log/slog"
	"testing"

	"github.com/wasmill/wasmill/core/consume/groupstate"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/statelog/statelogtest"
)

// two is a topic "a" of two partitions.
type two struct{}

func (two) Topic(name string) groupstate.Topic {
	if name != "a" {
		return groupstate.Topic{}
	}
	return groupstate.Topic{ID: 1, Partitions: 2}
}

func (two) Rack(groupstate.Partition) string { return "" }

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
