package partition

import (
	"testing"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestValidateOffsetAgreesWithAScan checks every epoch and offset of a log with compaction gaps.
func TestValidateOffsetAgreesWithAScan(t *testing.T) {
	r, w := newRig(t, vfs.NewMem()), &table{t: t, last: map[string]string{}}
	compactedConfig(&r.config)
	p := r.open()
	w.compact(p)
	for range 3 {
		r.close(p)
		p = r.open()
		w.write(p, 3)
	}
	defer r.close(p)
	end := p.Bounds().HighWatermark
	data, err := p.log.Read(nil, 0, end, 1<<20)
	succeeds(t, err)
	for epoch := range LeaderEpoch(p) + 1 {
		diverges := end
		for b, err := range record.All(data) {
			if succeeds(t, err); b.LeaderEpoch() > epoch {
				diverges = min(diverges, b.BaseOffset())
			}
		}
		for offset := range end + 2 {
			if got, err := ValidateOffset(p, epoch, offset); err != nil || got != min(offset, diverges) {
				t.Fatalf("epoch %d, offset %d: got %d, %v; the log diverges at %d", epoch, offset, got, err, diverges)
			}
		}
	}
}
