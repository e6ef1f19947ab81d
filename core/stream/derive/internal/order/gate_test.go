package order

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAWaitSpansSeveralCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ends = 2 * reportAfter
		slow := rule{poll: pollReports, limit: func(s snapshot) limit {
			if s.waited < ends {
				return s.wait("slow")
			}
			return noLimit
		}}
		var since time.Time
		for start := time.Now(); ; {
			called := time.Now()
			l, err := new(Gate).await(t.Context(), slow, &snapshot{deadline: called.Add(maxWait)}, &since)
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
		if !since.IsZero() {
			t.Error("the next wait would count from the start of this one")
		}
	})
}
