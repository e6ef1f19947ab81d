package sink

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestARecoveryDoesNotEndAThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, now := retryQueue{total: new(atomic.Int64)}, time.Now()
		throttled, other := new(entry), new(entry)
		q.add([]*entry{throttled}, now, now.Add(time.Second))
		q.add([]*entry{other}, now.Add(time.Minute), time.Time{})
		q.expedite()
		if batch, _ := q.poll(); len(batch) != 1 || batch[0] != other {
			t.Errorf("the first batch is %v", batch)
		}
		if batch, wait := q.poll(); batch != nil || wait != time.Second {
			t.Errorf("the throttled batch is due in %s", wait)
		}
	})
}
