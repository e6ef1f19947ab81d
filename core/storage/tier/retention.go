package tier

import (
	"context"

	"github.com/wasmill/wasmill/raftstore/log"
)

// Retention is a partition's retention, applied to its remote records.
type Retention struct {
	log.Retention
	// Bytes is the size of all records, local or remote, each counted once.
	Bytes int64
}

// Keeps returns the extents from the first one that the retention does not remove as a whole.
func (r *Retention) Keeps(extents []Extent) []Extent {
	for len(extents) > 0 && (r.MaxBytes > 0 && r.Bytes-extents[0].Bytes >= r.MaxBytes || r.tooOld(extents[0])) {
		r.Bytes, extents = r.Bytes-extents[0].Bytes, extents[1:]
	}
	return extents
}

// tooOld has the rule of log.Retention.MaxAge.
func (r *Retention) tooOld(e Extent) bool {
	if r.MaxAge <= 0 {
		return false
	}
	oldest := r.Now.Add(-r.MaxAge)
	if e.MaxTimestamp >= oldest.UnixMilli() && (e.MaxTimestamp <= r.Now.UnixMilli() || e.AppendedAt == noTime) {
		return false
	}
	return e.AppendedAt == noTime || e.AppendedAt/1e6 < oldest.UnixMilli()
}

// expiredBefore returns the start of the first object that the retention keeps, or 0 if it keeps none. Unlike Keeps,
// it looks into index objects.
func (r *Remote) expiredBefore(ctx context.Context, m Manifest, retention Retention) (offset int64, _ error) {
	if retention.MaxBytes <= 0 && retention.MaxAge <= 0 {
		return 0, nil
	}
	for extents := retention.Keeps(m.Extents); len(extents) > 0; {
		if offset = extents[0].From; extents[0].Level == levelObject {
			break
		}
		children, err := r.await(ctx, m, extents[0])
		if err != nil {
			return 0, err
		}
		extents = retention.Keeps(children)
	}
	return offset, nil
}
