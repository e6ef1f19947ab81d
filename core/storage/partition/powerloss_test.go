package partition

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// kept is what a partition of a test keeps.
type kept struct {
	flush log.FlushMode
	bytes int64
	age   time.Duration
}

// filled is a partition of several segments with a snapshot, and records behind it; retention is about to give up what
// is not to be kept.
func filled(t *testing.T, k kept) (*rig, *vfs.Mem, *vfs.Faulty, *Partition) {
	t.Helper()
	mem := vfs.NewMem()
	fsys := vfs.NewFaulty(mem, nil)
	r := newRig(t, fsys)
	r.config.SegmentBytes, r.config.Flush = 64<<10, k.flush
	p := r.open()
	write := func(from, to int) {
		for i := from; i < to; i++ {
			appendValues(t, p, nil, fmt.Sprint(i, " ", strings.Repeat("x", 8<<10)))
		}
	}
	write(0, 40)
	if err := p.Maintain(time.Now()); err != nil {
		t.Fatal(err)
	}
	write(40, 60)
	r.config.RetentionBytes, r.config.RetentionAge = k.bytes, k.age
	if err := p.Reconfigure(r.config); err != nil {
		t.Fatal(err)
	}
	return r, mem, fsys, p
}

// checkReadable opens what a power loss left, and reads it from its first record to its last.
func checkReadable(t *testing.T, r *rig, disk vfs.FS, when string) Bounds {
	t.Helper()
	after := *r
	after.fs = disk
	p, err := after.tryOpen()
	if err != nil {
		t.Errorf("power loss %s: %v", when, err)
		return Bounds{}
	}
	defer after.close(p)
	if err := p.WaitReady(t.Context()); err != nil {
		t.Errorf("power loss %s: %v", when, err)
	}
	b := p.Bounds()
	at := b.LogStart
	for at < b.HighWatermark {
		f, err := p.Fetch(nil, at, 64<<10)
		if err != nil {
			t.Errorf("power loss %s: bounds %+v, read from %d: %v", when, b, at, err)
			return b
		}
		checkValues(t, f.Batches, at)
		at = f.Next
	}
	return b
}

// TestMaintenanceSurvivesPowerLoss at each of its operations, and at each that fails: the partition opens, can be read
// from its log start on, and with fsync has everything that was acknowledged.
func TestMaintenanceSurvivesPowerLoss(t *testing.T) {
	for name, c := range map[string]kept{
		"fsync":                {log.FlushFsync, 128 << 10, -1},
		"relaxed":              {log.FlushRelaxed, 128 << 10, -1},
		"relaxed, keeping all": {log.FlushRelaxed, -1, -1},
		"keeping nothing":      {log.FlushFsync, -1, time.Nanosecond},
	} {
		maintain := func(p *Partition) error { // a second time for what waits for another snapshot
			return errors.Join(p.Maintain(time.Now()), p.Maintain(time.Now()))
		}
		t.Run(name, func(t *testing.T) {
			check := func(r *rig, disk vfs.FS, when string) {
				b := checkReadable(t, r, disk, when)
				if c.flush == log.FlushFsync && b.HighWatermark != 60 {
					t.Errorf("power loss %s: %d of 60 records are left", when, b.HighWatermark)
				}
			}
			r, mem, fsys, p := filled(t, c)
			disks, operations := []*vfs.Mem{}, []string{}
			fsys.SetHook(func(op vfs.Op) error {
				disks, operations = append(disks, mem.CrashClone(nil)), append(operations, fmt.Sprint(op.Kind, " ", op.Name))
				return nil
			})
			if err := maintain(p); err != nil {
				t.Fatal(err)
			}
			fsys.SetHook(nil)
			disks, operations = append(disks, mem.CrashClone(nil)), append(operations, "the end")
			if b := p.Bounds(); c.bytes+int64(c.age) > -2 && b.LogStart == 0 || c.age > 0 && b.LogStart != b.HighWatermark {
				t.Fatalf("retention left %+v: this test proves nothing", b)
			}
			r.close(p)
			for i, disk := range disks {
				check(r, disk, "before "+operations[i])
			}
			for k := range operations {
				n, failed := 0, ""
				r, mem, fsys, p := filled(t, c)
				fsys.SetHook(func(op vfs.Op) error {
					if n++; n != k+1 {
						return nil
					}
					failed = fmt.Sprint(op.Kind, " ", op.Name)
					return syscall.EIO
				})
				_ = maintain(p) // it may be that nothing depends on what failed
				fsys.SetHook(nil)
				disk := mem.CrashClone(nil)
				_ = p.Close() // after a failed sync it fails, and what was under way ends only then
				check(r, disk, "after a failed "+failed)
				check(r, mem.CrashClone(nil), "after a failed "+failed+" and a close")
			}
		})
	}
}

// TestNewestSnapshotIsDamaged after retention: the log reaches back to the one before.
func TestNewestSnapshotIsDamaged(t *testing.T) {
	r, mem, _, p := filled(t, kept{log.FlushFsync, 128 << 10, -1})
	if err := p.Maintain(time.Now()); err != nil {
		t.Fatal(err)
	}
	disk := mem.CrashClone(nil)
	r.close(p)
	names, err := disk.ReadDir("data/0/snapshots") // named by age
	if err != nil {
		t.Fatal(err)
	}
	newest := "data/0/snapshots/" + names[len(names)-1].Name()
	f, err := disk.Open(newest)
	if err == nil {
		_, err = f.WriteAt([]byte("garbled"), 70)
		err = errors.Join(err, f.Sync(), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	if b := checkReadable(t, r, disk, "with a damaged snapshot"); b.LogStart == 0 || b.HighWatermark != 60 {
		t.Errorf("bounds %+v", b)
	}
}
