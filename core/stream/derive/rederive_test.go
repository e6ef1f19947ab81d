package derive

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/wasm/abi"
)

// TestPauseInAnInterruptedSegmentHasAWayOut: the topic "gone" is deleted while a segment is written in part, and the
// derivation pauses at its record.
func TestPauseInAnInterruptedSegmentHasAWayOut(t *testing.T) {
	pausing := onError(router, abi.OnErrorPause)
	for name, test := range map[string]struct {
		next []metadata.Stage // nil to create the topic again and resume
		want map[string][]string
	}{
		"a new topic":       {nil, map[string][]string{"gone": {"xgone", "xgone"}, "derived": {"k0", "k1"}}},
		"dead letters":      {[]metadata.Stage{onError(router, abi.OnErrorDeadLetter)}, map[string][]string{"dead": {"xgone", "xgone"}, "derived": {"k0", "k1"}}},
		"without the route": {[]metadata.Stage{onError(second, abi.OnErrorPause)}, map[string][]string{"derived": {"k0", "xgone", "k1", "xgone"}}},
		// This version routes the records to the topic that has later ones, and would skip them.
		"a route to the other topic": {
			[]metadata.Stage{onError(commands, abi.OnErrorDeadLetter)},
			map[string][]string{"dead": {"xgone", "xgone"}, "derived": {"k0", "k1"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(map[string]int{"source": 1, "derived": 1, routed: 1, "gone": 1, "dead": 1})
			m, _ := manage(t, c)
			halts := make(chan string, 2)
			m.options.Halt = func(_ context.Context, h metadata.HaltDerivation) error { halts <- h.Reason; return nil }
			broken := c.at("gone", 0)
			broken.set(func() { broken.fail = errors.New("broken") })
			c.at("source", 0).produce(t, recordtest.Values("k0", "xgone", "k1", "xgone", "x"+routed)...)
			storingAccounts(t, m).Reconcile(t.Context(), []Spec{c.spec(1, metadata.StartEarliest, pausing)})
			c.at(routed, 0).await(t, 1)
			failed(t, m)
			c.remove("gone")
			if reason := <-halts; !strings.Contains(reason, "offset 1") {
				t.Fatalf("the reason is %q", reason)
			}

			spec := c.spec(2, metadata.StartEarliest, test.next...)
			spec.Retired = []metadata.Revision{{Version: 1, Stages: []metadata.Stage{pausing}}}
			if test.next == nil {
				c.grow("gone", 1)
				spec = c.spec(1, metadata.StartEarliest, pausing)
				spec.Resumed++
			}
			m.Reconcile(t.Context(), []Spec{spec})
			if a := accountAt(t, m, 5); a.Records != 5 || a.Discarded.Records != 0 {
				t.Errorf("the account is %+v", a)
			}
			wantValues(t, routed, c.at(routed, 0).values(t), "x"+routed)
			for topic, want := range test.want {
				wantValues(t, topic, c.at(topic, 0).values(t), want...)
			}
		})
	}
}
