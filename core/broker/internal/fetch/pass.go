package fetch

import "time"

const (
	// maxScanTime bounds a pass through slow pipelines. Otherwise the client would time out and repeat the same work.
	maxScanTime = 5 * time.Second
	// minScanTime is the bound for a direct fetch with a shorter wait.
	minScanTime = 500 * time.Millisecond
	// maxLoadWait is how long a FetchRequest with nothing else to return waits for records from the tier store.
	maxLoadWait = 10 * time.Second
)

// pass is one read of all partitions of a fetch. No pass starts after the wait has ended, so a fetch
// takes at most its wait, one pass and the batch that was running at the limit.
type pass struct {
	until    time.Time
	behind   int  // remaining cursors that have records for their pipeline
	advanced bool // in some partition, even if a pipeline has dropped all those records
	final    bool // waiting would add nothing
	loading  bool // the tier store has records without which the response would look like the end of the log
	bytes    int  // of the batches in the response
	memory   *answerMemory
}

func newPass(until time.Time, memory *answerMemory, cursors []cursor) pass {
	p := pass{until: until, memory: memory}
	for i := range cursors {
		if isBehind(&cursors[i]) {
			p.behind++
		}
	}
	return p
}

func isBehind(c *cursor) bool {
	return c.through != nil && c.err == nil && c.at < c.source().Bounds().HighWatermark
}

// allot gives a cursor its share of the remaining time, so that a busy partition does not starve the later ones.
func (p *pass) allot(c *cursor) {
	c.until = p.until
	if p.behind > 1 && isBehind(c) {
		c.until = time.Now().Add(time.Until(p.until) / time.Duration(p.behind))
		p.behind--
	}
}

// expired reports whether the remaining partitions are left to the next fetch. Every fetch advances in at least one.
func (p *pass) expired() bool { return p.advanced && time.Now().After(p.until) }
