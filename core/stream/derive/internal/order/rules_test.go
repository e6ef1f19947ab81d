package order

import (
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/stream/streamtime"
)

const longWait = reportAfter + time.Second

type reports = map[int32]streamtime.Report

// at returns the report of a task at the offset next of a partition that ends at end.
func at(next, end int64) streamtime.Report {
	return streamtime.Report{Next: next, Inflow: streamtime.Inflow{End: end}}
}

// cases are the limits that a rule has returned, each with the expected one, whose reason may be only a part.
type cases map[string]struct{ got, want limit }

func (all cases) check(t *testing.T) {
	t.Helper()
	for name, c := range all {
		if c.got.offset != c.want.offset || !strings.Contains(c.got.reason, c.want.reason) || c.want.reason == "" && c.got.reason != "" {
			t.Errorf("%s: got %+v, want %+v", name, c.got, c.want)
		}
	}
}

func TestUntilReady(t *testing.T) {
	cases{
		"ready":      {untilReady(snapshot{next: 5, ready: true}), noLimit},
		"working":    {untilReady(snapshot{next: 5}), limit{5, ""}},
		"with cause": {untilReady(snapshot{next: 5, cause: "a filler is paused"}), limit{5, "a filler is paused"}},
	}.check(t)
}
