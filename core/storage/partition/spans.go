package partition

import "github.com/wasmill/wasmill/raftstore/log"

// FetchSpans is Fetch that leaves the batches in their file and does not verify them. It returns nil if Fetch must be
// used; see log.FindSpans. The caller closes the spans.
func FetchSpans(p *Partition, offset int64, maxBytes int) (*log.Spans, Bounds) {
	return p.reader.fetchSpans(log.FindSpans, offset, maxBytes)
}

// FetchVerifiedSpans is FetchSpans for a client that may not verify checksums; see log.FindVerifiedSpans.
func FetchVerifiedSpans(p *Partition, offset int64, maxBytes int) (*log.Spans, Bounds) {
	return p.reader.fetchSpans(log.FindVerifiedSpans, offset, maxBytes)
}

func (r *reader) fetchSpans(
	find func(l *log.Log, offset, limit int64, maxBytes int) *log.Spans, offset int64, maxBytes int,
) (*log.Spans, Bounds) {
	b := r.marks.Bounds()
	if offset < b.LogStart || r.damage.Load() != nil || r.config.Load().Restoring || !r.life.beginRead() {
		return nil, b
	}
	defer r.life.readers.RUnlock()
	return find(r.log, offset, b.HighWatermark, maxBytes), b
}
