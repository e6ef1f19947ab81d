package disk_test

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func TestRenewReleasesRecycledFiles(t *testing.T) {
	s, _ := fullSpace(t, 10)
	s.Renew()
	wantFree(t, s, 32<<20)
}

// crowdedDisk is full while it is crowded and has recycled files.
type crowdedDisk struct {
	vfs.FS
	recycle string
	crowded atomic.Bool
}

func (d *crowdedDisk) FreeBytes(string) (uint64, error) {
	if entries, _ := d.ReadDir(d.recycle); len(entries) > 0 && d.crowded.Load() {
		return 0, nil
	}
	return 1 << 30, nil
}

func TestRecycledFilesAreNoDiskProblem(t *testing.T) {
	dir := t.TempDir()
	brokertest.CloseBroker(t, brokertest.OpenDir(t, dir))
	recycle := filepath.ToSlash(filepath.Join(dir, "recycle"))
	if err := vfs.OS().MkdirAll(recycle); err != nil {
		t.Fatal(err)
	}
	take(t, vfs.OS(), fmt.Sprintf("%s/%020d.free", recycle, 1), 1<<20)
	disk := &crowdedDisk{FS: vfs.OS(), recycle: recycle}
	b := brokertest.OpenWith(t, broker.Options{DataDir: dir, FS: disk, RecycleBytes: 1 << 30, Logger: slog.New(slog.DiscardHandler)})
	defer brokertest.CloseBroker(t, b)
	disk.crowded.Store(true)
	all, err := b.Brokers(t.Context())
	if err != nil || all[0].DiskProblem != "" {
		t.Errorf("%+v, %v", all, err)
	}
}
