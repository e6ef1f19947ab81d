package barrier

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/wasmill/wasmill/core/errcode"
)

// output is named by one letter. Capitals are fallback topics.
type output rune

func (o output) IsFallback() bool  { return o < 'a' }
func (o output) TopicName() string { return string(o) }

func TestWrite(t *testing.T) {
	broken, deleted := errors.New("broken"), errcode.New(errcode.UnknownTopicOrPartition, "deleted")
	for _, c := range []struct {
		name, outputs string
		parallelism   int
		errs          map[int]error
		want          string // the indexes that are written at the same time
	}{
		{"one topic at a time", "aabDOO", 16, nil, "[[0 1] [2] [3] [4 5]]"},
		{"at most the parallelism", "aaaaa", 2, nil, "[[0 1] [2 3] [4]]"},
		{"one by one", "aab", 1, nil, "[[0] [1] [2]]"},
		{"a failed route holds the fallback outputs", "aabDO", 16, map[int]error{1: broken}, "[[0 1] [2]]"},
		{"a failed fallback output holds nothing", "aDDO", 16, map[int]error{1: broken}, "[[0] [1 2] [3]]"},
		{"a deleted topic holds all outputs", "aaab", 2, map[int]error{0: deleted}, "[[0 1]]"},
		{"no outputs", "", 16, nil, "[]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var running, reported []int
			release := make(chan struct{})
			go Write([]output(c.outputs), c.parallelism, func(i int) error {
				mu.Lock()
				running = append(running, i)
				mu.Unlock()
				<-release
				return c.errs[i]
			}, func(i int, err error) {
				if !errors.Is(err, c.errs[i]) {
					t.Errorf("%s: output %d has the result %v", c.name, i, err)
				}
				reported = append(reported, i)
			})
			var groups [][]int
			for synctest.Wait(); len(running) > 0; synctest.Wait() {
				group := slices.Sorted(slices.Values(running))
				groups, running = append(groups, group), nil
				for range group {
					release <- struct{}{}
				}
			}
			if fmt.Sprint(groups) != c.want || !slices.Equal(reported, slices.Concat(groups...)) {
				t.Errorf("%s: wrote %v and reported %v, want %s", c.name, groups, reported, c.want)
			}
		})
	}
}
