package derive

import (
	"context"
	"time"

	"github.com/wasmill/wasmill/core/storage/partition"
	"github.com/wasmill/wasmill/core/stream/derive/internal/step"
)

const (
	// maxLinger is the longest time for which a head lets records accumulate.
	maxLinger = 50 * time.Millisecond
	// A head lingers after lingerAfter segments in a row, each with lingerRecords, and each within maxLinger of when it could begin.
	lingerAfter, lingerRecords = 4, 16
)

// linger makes the segments of a head larger while it keeps up with a busy source. Each segment appends to every partition of
// the shuffle topic, and each append costs a sync and a segment of the tail. Backlogs, single batches and slow sources do not wait.
type linger struct {
	busy  int       // segments in a row
	until time.Time // when the next segment may begin
}

// note follows a segment from offset begin to next.
func (l *linger) note(f partition.Fetched, begin, next int64, started time.Time) {
	if next-begin < lingerRecords || started.Sub(l.until) > maxLinger {
		l.busy = 0
	}
	l.busy, l.until = l.busy+1, started
	if l.busy > lingerAfter && next >= f.HighWatermark {
		l.until = started.Add(maxLinger * time.Duration(max(step.SegmentBytes-len(f.Batches), 0)) / step.SegmentBytes)
	}
}

func (l *linger) wait(ctx context.Context) {
	if rest := time.Until(l.until); rest > 0 {
		select {
		case <-time.After(rest):
		case <-ctx.Done():
		}
	}
}
