package workers

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

func TestEachStartsInOrderUpToItsLimit(t *testing.T) {
	for _, n := range []int{0, 1, 2, 7} {
		synctest.Test(t, func(t *testing.T) {
			const limit = 3
			var mu sync.Mutex
			var started, want []int
			release, done := make(chan struct{}), false
			go func() {
				Each(n, limit, func(i int) {
					mu.Lock()
					started = append(started, i)
					mu.Unlock()
					<-release
				})
				done = true
			}()
			for ended := range n {
				synctest.Wait()
				for len(want) < min(ended+limit, n) {
					want = append(want, len(want))
				}
				if slices.Sort(started); done || !slices.Equal(started, want) {
					t.Errorf("after %d of %d calls: done %t, started %v", ended, n, done, started)
				}
				release <- struct{}{}
			}
			if synctest.Wait(); !done {
				t.Errorf("Each has not returned after %d calls", n)
			}
		})
	}
}
