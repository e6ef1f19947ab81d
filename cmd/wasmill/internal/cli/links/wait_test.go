package links

import (
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
)

// described is a link as of its n-th measurement.
func described(n, next, sourceEnd int64) *api.Link {
	at := time.Unix(1000+n, 0)
	return &api.Link{Status: &api.LinkStatus{
		CheckedAt: at, Groups: []api.LinkedGroup{{Name: "g", State: api.GroupSynced, CheckedAt: at}},
		Topics: []api.LinkedTopic{{Name: "t", Partitions: []api.LinkedPartition{{NextOffset: next, SourceEnd: sourceEnd, SeenAt: at}}}},
	}}
}

func TestWaitIgnoresMeasurementsThatBeganBeforeIt(t *testing.T) {
	for name, c := range map[string]struct {
		waiter waiter
		steps  []*api.Link // only the last one ends the wait
	}{
		"group": {waiter{groups: []string{"g"}}, []*api.Link{described(0, 0, 9), described(0, 0, 9), described(1, 0, 9), described(2, 0, 9)}},
		"source that keeps growing": {
			waiter{}, []*api.Link{described(0, 5, 5), described(1, 5, 5), described(2, 5, 9), described(3, 8, 20), described(4, 9, 30)},
		},
	} {
		for i, l := range c.steps {
			if what, final := c.waiter.pending(l); final || (what == "") != (i == len(c.steps)-1) {
				t.Errorf("%s, step %d: %q, final %t", name, i, what, final)
			}
		}
	}
}
