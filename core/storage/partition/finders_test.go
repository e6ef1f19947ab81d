package partition

import (
	"io"
	"math"
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// rotFirstRecords damages the first frame with records, at a distance from its start.
func rotFirstRecords(t *testing.T, r *rig, distance int64) {
	t.Helper()
	var first log.Frame
	_ = log.Dump(r.fs, r.dir, func(f log.Frame) error {
		if first = f; f.NextOffset > f.BaseOffset {
			return io.EOF
		}
		return nil
	})
	f, err := r.fs.Open(first.File)
	succeeds(t, err)
	_, err = f.WriteAt([]byte("rot"), first.Pos+distance)
	succeeds(t, err, f.Close())
}

// Damage starts the repair: see maintenance.Repairer.
func TestEveryReaderReportsDamage(t *testing.T) {
	const header, data = 16, 100
	for name, find := range map[string]func(*testing.T, *rig, *table, *Partition){
		"backup": func(t *testing.T, r *rig, _ *table, p *Partition) {
			rotFirstRecords(t, r, data)
			hold, err := HoldProposals(p)
			succeeds(t, err)
			c, err := hold.Capture(t.Context())
			hold.Release()
			succeeds(t, err)
			defer c.Release()
			_, _ = c.Export(nil, log.ExportRange{To: c.EndOffset, Full: func(int64, int, int) bool { return false }})
		},
		"compaction": func(t *testing.T, r *rig, w *table, p *Partition) {
			for range 3 {
				w.write(p, 30)
				succeeds(t, p.Maintain(time.Now()))
			}
			rotFirstRecords(t, r, data)
			_, _ = p.Compact(Compaction{TableBytes: 1 << 10, Work: func(int) error { return nil }})
		},
		"retention": func(t *testing.T, r *rig, _ *table, p *Partition) {
			rotFirstRecords(t, r, header)
			_ = p.Maintain(time.Now())
		},
		"offset validation": func(t *testing.T, r *rig, _ *table, p *Partition) {
			rotFirstRecords(t, r, data)
			_, _ = ValidateOffset(p, math.MaxInt32, 1)
		},
		"epoch lookup": func(t *testing.T, r *rig, _ *table, p *Partition) {
			rotFirstRecords(t, r, data)
			_, _ = p.reader.epochAt(0)
		},
		"transfer to another replica": func(t *testing.T, r *rig, w *table, p *Partition) {
			w.compact(p)
			rotFirstRecords(t, r, data)
			segments, _, err := p.log.OpenCompacted()
			succeeds(t, err)
			defer segments.Close()
			_, _ = io.Copy(io.Discard, segments)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, vfs.NewMem())
			compactedConfig(&r.config)
			p, w := r.open(), &table{t: t, last: map[string]string{}}
			defer r.close(p)
			w.write(p, 3)
			find(t, r, w, p)
			if p.Damage() == nil {
				t.Error("the damage is not remembered")
			}
		})
	}
}
