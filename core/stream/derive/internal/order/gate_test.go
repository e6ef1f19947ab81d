package order

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAWaitSpansSeveralCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ends = 2 * reportAfter
		slow := activeRule{limit: func(s snapshot) limit {
			if s.waited < ends {
				return s.wait("slow")
			}
			return noLimit
		}}
		for start := time.Now(); ; {
			called := time.Now()
			l, err := slow.await(t.Context(), &snapshot{deadline: called.Add(maxWait)})
			if took := time.Since(called); err != nil || took > 2*maxWait {
				t.Fatalf("a call took %v: %v", took, err)
			}
			waited := time.Since(start)
			if passed := l == noLimit; passed != (waited >= ends) || (l.reason != "") != (!passed && waited > reportAfter) {
				t.Fatalf("after %v, the limit is %+v", waited, l)
			} else if passed {
				break
			}
		}
		if !slow.waitingSince.IsZero() {
			t.Error("the next wait would count from the start of this one")
		}
	})
}
