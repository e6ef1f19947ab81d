package derive

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/metadata"
	"github.com/wasmill/wasmill/core/record/recordtest"
)

// A replica that is catching up can have the records before it has the position.
func TestLagIsUnknownWithoutASavedPosition(t *testing.T) {
	for _, start := range []string{metadata.StartEarliest, metadata.StartLatest} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(map[string]int{"source": 1, "derived": 1})
			m, _ := manage(t, c)
			source := c.at("source", 0)
			source.produce(t, recordtest.Values("k0", "k1", "k2")...)
			source.set(func() { source.noAnswer = errcode.New(errcode.NotLeaderOrFollower, "led elsewhere") })
			m.Reconcile(t.Context(), []Spec{c.spec(1, start, commands)})
			synctest.Wait()
			p, err := m.Progress(7)
			if err != nil || p[0].Lag != 0 || !strings.Contains(p[0].Err, "lag is unknown") || !strings.Contains(p[0].Err, "led elsewhere") {
				t.Errorf("from %s: got %+v, %v; want an unknown lag and its cause", start, p, err)
			}
		})
	}
}
