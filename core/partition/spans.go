package partition

import "github.com/wasmill/wasmill/raftstore/log"

// FetchSpans is Fetch that leaves the batches in their file and does not verify them. It returns nil if Fetch must be
// used; see log.FindSpans. The caller closes the spans.
func FetchSpans(p *Partition, offset int64, maxBytes int) (*log.Spans, Bounds) {
	b := p.Bounds()
	if offset < b.LogStart || p.damage.Load() != nil || !p.life.beginRead() {
		return nil, b
	}
	defer p.life.readers.RUnlock()
	return log.FindSpans(p.log, offset, b.HighWatermark, maxBytes), b
}
