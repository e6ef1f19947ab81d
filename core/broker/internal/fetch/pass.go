package fetch

import "time"

const (
	// maxScanTime bounds a pass through slow pipelines. Otherwise the client would time out and repeat the same work.
	maxScanTime = 5 * time.Second
	// minScanTime is the bound for a direct fetch with a shorter wait.
	minScanTime = 500 * time.Millisecond
)

// pass is the time limit of one read of all partitions of a fetch. No pass starts after the wait has ended, so a fetch
// takes at most its wait, one pass and the batch that was running at the limit.
type pass struct {
	until    time.Time
	behind   int  // remaining sources that have records for their pipeline
	advanced bool // in some partition, even if a pipeline has dropped all those records
}

func newPass(limit time.Duration, sources []source) pass {
	p := pass{until: time.Now().Add(limit)}
	for i := range sources {
		if isBehind(&sources[i]) {
			p.behind++
		}
	}
	return p
}

func isBehind(s *source) bool {
	return s.through != nil && s.err == nil && s.at < s.replica.Bounds().HighWatermark
}

// allot gives a source its share of the remaining time, so that a busy partition does not starve the later ones.
func (p *pass) allot(s *source) {
	s.until = p.until
	if p.behind > 1 && isBehind(s) {
		s.until = time.Now().Add(time.Until(p.until) / time.Duration(p.behind))
		p.behind--
	}
}

// expired reports whether the remaining partitions are left to the next fetch. Every fetch advances in at least one.
func (p pass) expired() bool { return p.advanced && time.Now().After(p.until) }
