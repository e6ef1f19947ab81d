package records

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/display"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/env"
	"github.com/wasmill/wasmill/cmd/wasmill/internal/cli/topicread"
	client "github.com/wasmill/wasmill/sdk/client/go"
)

// search shows the progress of consume --where on standard error. A nil search shows nothing.
//
// It has no goroutine, because the bar shares the terminal with the matches and must be drawn between them.
type search struct {
	*env.Env
	flags consumeFlags
	given map[int32]int64 // the start offsets of --offset

	mu         sync.Mutex // guards the fields below; --tail searches several partitions at once
	partitions map[int32]*searchedPartition
	matches    int64
	bar        *progressbar.ProgressBar // nil while it is hidden
	shownAt    time.Time
}

// searchedPartition sums up the fetches of one partition.
type searchedPartition struct {
	client.SearchProgress
	next         int64
	afterPrinted int64 // the offset after the last match that was printed
}

// newSearch adds the condition to o.
func newSearch(e *env.Env, f consumeFlags, o *client.ConsumerOptions) *search {
	s := &search{Env: e, flags: f, given: o.Offsets, partitions: map[int32]*searchedPartition{}, shownAt: time.Now()}
	o.Where, o.OnSearch = f.where, s.note
	return s
}

func (s *search) note(partition int32, next int64, got client.SearchProgress) {
	s.mu.Lock()
	p, silent := s.partitions[partition], s.flags.tail > 0 && s.matches == 0
	if p == nil || got.From < p.next && silent { // --tail begins again at an earlier offset
		p = &searchedPartition{SearchProgress: client.SearchProgress{From: got.From}}
		s.partitions[partition] = p
	} else if got.From < p.next { // the topic was recreated
		p.From, p.afterPrinted = got.From, 0
	}
	// The consumer keeps the end that it has learned first, even if the transaction ends meanwhile.
	p.OpenTransaction = got.OpenTransaction || p.OpenTransaction && got.End == p.End
	p.next, p.End, p.Searched, p.Unevaluated = next, got.End, p.Searched+got.Searched, p.Unevaluated+got.Unevaluated
	if p.FirstUnevaluated == nil {
		p.FirstUnevaluated = got.FirstUnevaluated
	}
	s.mu.Unlock()
	if silent {
		s.show()
	}
}

func (s *search) printed(r *client.ConsumedRecord) {
	if s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.matches++
		s.partitions[r.Partition].afterPrinted = r.Offset + 1
	}
}

// totalsLocked sums up the partitions. done and all are numbers of offsets.
func (s *search) totalsLocked() (searched, unevaluated, done, all int64) {
	for _, p := range s.partitions {
		searched, unevaluated = searched+p.Searched, unevaluated+p.Unevaluated
		done, all = done+p.next-p.From, all+max(p.End, p.next)-p.From
	}
	return searched, unevaluated, done, all
}

// show draws the bar, or with --progress and no terminal prints a line now and then. The output must be flushed.
func (s *search) show() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	searched, _, done, all := s.totalsLocked()
	text := fmt.Sprintf("%s searched, %s matched", display.Count(searched), display.Count(s.matches))
	switch terminal := env.IsTerminal(s.Err); {
	case done == all: // --follow has caught up
		s.hideLocked()
	case terminal && (!s.JSON || s.flags.progress):
		if s.bar == nil {
			s.bar = progressbar.NewOptions64(all, progressbar.OptionSetWriter(s.Err), progressbar.OptionSetWidth(24),
				progressbar.OptionSetPredictTime(false), progressbar.OptionSetElapsedTime(false))
		}
		s.bar.ChangeMax64(all)
		_ = s.bar.Set64(done) // display only
		s.bar.Describe(text)
	case s.flags.progress && time.Since(s.shownAt) >= 2*time.Second:
		s.shownAt = time.Now()
		fmt.Fprintf(s.Err, "%d%%, %s\n", done*100/all, text)
	}
}

// hide removes the bar before other output.
func (s *search) hide() {
	if s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.hideLocked()
	}
}

func (s *search) hideLocked() {
	if s.bar != nil {
		_ = s.bar.Clear() // display only
		s.bar = nil
	}
}

// report says how far the search got. k is nil if the search has not read forward.
func (s *search) report(k *topicread.Consumer, failure error) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hideLocked()
	if len(s.partitions) == 0 || errors.Is(failure, env.ErrReaderGone) { // it is unknown which matches the reader got
		return
	}
	searched, unevaluated, _, _ := s.totalsLocked()
	fmt.Fprintf(s.Err, "Searched %s; %s matched.", display.Plural(searched, "record"), display.Count(s.matches))
	if k != nil {
		if offsets, complete := s.positionLocked(k); complete && failure == nil && !s.flags.follow {
			fmt.Fprintf(s.Err, " Reached the end, at --offset %s", offsets)
		} else {
			fmt.Fprintf(s.Err, " Not finished; continue with --offset %s", offsets)
		}
	}
	fmt.Fprintln(s.Err)
	numbers := slices.Sorted(maps.Keys(s.partitions))
	for _, number := range numbers {
		if p := s.partitions[number]; p.OpenTransaction {
			warnHidden(s.Env, number, p.End)
		}
	}
	for _, number := range numbers {
		if first := s.partitions[number].FirstUnevaluated; first != nil {
			s.Warn("the condition could not be evaluated for %s of the records, such as partition %d, offset %d: %s",
				display.Count(unevaluated), number, first.Offset, display.Plain(first.Reason))
			break
		}
	}
}

// positionLocked returns the argument of --offset that continues the search. It omits a partition whose start is still
// the position of --from.
func (s *search) positionLocked(k *topicread.Consumer) (offsets string, complete bool) {
	var pairs []string
	complete = true
	for _, at := range k.Positions() {
		p := s.partitions[at.Partition]
		if p != nil {
			at.Next = max(at.Next, p.afterPrinted) // the consumer stays at the record that reaches --count
		}
		complete = complete && p != nil && at.Next >= p.End && !p.OpenTransaction
		if _, given := s.given[at.Partition]; p != nil || given || at.Next > 0 {
			pairs = append(pairs, fmt.Sprintf("%d:%d", at.Partition, at.Next))
		}
	}
	return strings.Join(pairs, ","), complete
}
