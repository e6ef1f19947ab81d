package disk_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/core/broker"
	"github.com/wasmill/wasmill/core/broker/internal/brokertest"
	"github.com/wasmill/wasmill/core/broker/internal/disk"
	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/storage/datadir"
	"github.com/wasmill/wasmill/raftstore/log"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// fullSpace is the space of a disk on which the recycler keeps files of 4 MiB, the ballast is 1 MiB, and nothing else
// is free.
func fullSpace(t *testing.T, files int) (*disk.Space, *vfs.Mem) {
	t.Helper()
	const capacity = 100 << 20
	fsys := vfs.NewMem(vfs.WithCapacity(capacity))
	dir, err := datadir.Open(fsys, "/data", "test", "1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := dir.Close(); err != nil {
			t.Error(err)
		}
	})
	s := &disk.Space{FS: fsys, Dir: "/data", Logger: slog.New(slog.DiscardHandler)}
	if s.Ballast, err = dir.OpenBallast(); err != nil {
		t.Fatal(err)
	}
	s.Renew()
	if err := fsys.MkdirAll(dir.Recycle()); err != nil {
		t.Fatal(err)
	}
	for i := range files {
		take(t, fsys, fmt.Sprintf("%s/%020d.free", dir.Recycle(), i+1), 4<<20)
	}
	if s.Recycler, err = log.OpenRecycler(fsys, dir.Recycle(), 1<<30); err != nil {
		t.Fatal(err)
	}
	free, _ := s.Free()
	take(t, fsys, "/data/rest", free)
	return s, fsys
}

func take(t *testing.T, fsys vfs.FS, name string, bytes int64) {
	t.Helper()
	f, err := fsys.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Allocate(bytes), f.Close()); err != nil {
		t.Fatal(err)
	}
}

func wantFree(t *testing.T, s *disk.Space, want int64) {
	t.Helper()
	if free, known := s.Free(); !known || free != want {
		t.Fatalf("%d KiB are free, want %d", free>>10, want>>10)
	}
}

// TestRecyclerGivesWayFirst: nobody is told that the disk is full while the recycler keeps files, and the ballast is
// not touched before those are gone.
func TestRecyclerGivesWayFirst(t *testing.T) {
	s, _ := fullSpace(t, 3)
	wantFree(t, s, 0)
	if err := s.Need(disk.ChangeRoom); err != nil {
		t.Error(err)
	}
	wantFree(t, s, 4<<20)
	if err := s.Need(10 << 20); err != nil {
		t.Error(err)
	}
	wantFree(t, s, 12<<20)
	brokertest.WantCode(t, "more than there is", s.Need(12<<20+1), errcode.DiskFull)
	wantFree(t, s, 12<<20)
}

// TestBallastIsForWhatFreesSpace: it is given up for that alone, no more of it than is needed, and renewed when there
// is room.
func TestBallastIsForWhatFreesSpace(t *testing.T) {
	s, fsys := fullSpace(t, 0)
	brokertest.WantCode(t, "a topic more", s.Need(disk.ChangeRoom), errcode.DiskFull)
	wantFree(t, s, 0)
	if err := s.NeedToFree(disk.RemoveRoom); err != nil {
		t.Error(err)
	}
	wantFree(t, s, disk.RemoveRoom)
	if err := s.NeedToFree(disk.RemoveRoom); err != nil {
		t.Error(err)
	}
	wantFree(t, s, disk.RemoveRoom) // that is room enough
	for range 5 {
		s.Make(10<<20, disk.ChangesKept)
	}
	wantFree(t, s, 1<<20-disk.ChangesKept)
	s.Renew() // there is less than it would leave
	wantFree(t, s, 1<<20-disk.ChangesKept)

	free, _ := s.Free()
	take(t, fsys, "/data/more", free)
	for i := range disk.ChangesKept / disk.RemoveRoom {
		if err := s.NeedToFree(disk.RemoveRoom); err != nil {
			t.Fatalf("change %d on the full disk: %v", i, err)
		}
		take(t, fsys, fmt.Sprint("/data/more", i), disk.RemoveRoom)
	}
	brokertest.WantCode(t, "a change when nothing is left", s.NeedToFree(disk.RemoveRoom), errcode.DiskFull)

	if err := fsys.Remove("/data/rest"); err != nil {
		t.Fatal(err)
	}
	before, _ := s.Free()
	s.Renew()
	wantFree(t, s, before-1<<20)
}

// TestSpaceWithoutWhatGivesWay: neither is needed to find out that the disk is full.
func TestSpaceWithoutWhatGivesWay(t *testing.T) {
	s, _ := fullSpace(t, 0)
	s.Recycler, s.Ballast = nil, nil
	brokertest.WantCode(t, "a change", s.NeedToFree(disk.RemoveRoom), errcode.DiskFull)
	s.Make(disk.StartRoom, 0)
	s.Renew()
	wantFree(t, s, 0)
}

// TestStartMakesRoom: on a full disk a start gives up what is kept, files that wait for reuse before the ballast, and
// goes on without what cannot be opened.
func TestStartMakesRoom(t *testing.T) {
	for _, kept := range []int{0, 1} {
		dir := brokertest.TwoTopics(t)
		ballast := sizeOf(t, filepath.Join(dir, "ballast"))
		if ballast < 1<<20 {
			t.Fatalf("a ballast of %d bytes", ballast)
		}
		recycled := filepath.Join(dir, "recycle", fmt.Sprintf("%020d.free", 7))
		if kept > 0 {
			if err := os.WriteFile(recycled, make([]byte, 1<<20), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		counted := &countedDisk{FS: vfs.OS(), files: []string{recycled, filepath.Join(dir, "ballast")}}
		counted.full = int64(kept)<<20 + ballast
		b := brokertest.Start(t, broker.Options{DataDir: dir, FS: counted})
		left := sizeOf(t, filepath.Join(dir, "ballast"))
		if _, err := os.Stat(recycled); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the recycled file is kept: %v", err)
		}
		if want := ballast - disk.StartRoom*int64(1-kept); left != want {
			t.Errorf("with %d recycled files the ballast has %d bytes left, want %d", kept, left, want)
		}
		brokertest.Put(t, b, "a", 0, "second")
		retention := "1000000"
		if _, err := b.AlterTopic(t.Context(), "a", api.TopicChange{Config: map[string]*string{"retention.bytes": &retention}}); err != nil {
			t.Error(err)
		}
	}
}

// TestMaintenanceMakesRoom: on a full disk maintenance gets room for snapshots, and keeps space again when it is back.
func TestMaintenanceMakesRoom(t *testing.T) {
	dir := t.TempDir()
	ballast := filepath.Join(dir, "ballast")
	counted := &countedDisk{FS: vfs.OS(), files: []string{ballast}, full: 1 << 40}
	b := brokertest.Start(t, broker.Options{DataDir: dir, FS: counted, MaintainEvery: time.Hour})
	whole := sizeOf(t, ballast)
	want := func(what string, size int64) {
		t.Helper()
		if got := sizeOf(t, ballast); got != size {
			t.Errorf("%s: the ballast has %d bytes, want %d", what, got, size)
		}
	}
	counted.full = whole // nothing is free
	b.Parts.Maintenance.Partitions(false)
	want("room for snapshots", whole-disk.MaintainRoom)
	b.Parts.Maintenance.Partitions(true)
	want("there is room already", whole-disk.MaintainRoom)
	for range whole / disk.MaintainRoom { // snapshots take it
		counted.full = sizeOf(t, ballast)
		b.Parts.Maintenance.Partitions(true)
	}
	want("the rest is for changes of the metadata", disk.ChangesKept)
	counted.full = 1 << 40
	b.Parts.Maintenance.Partitions(true)
	want("space is back", whole)
}

func sizeOf(t *testing.T, name string) int64 {
	t.Helper()
	info, err := os.Stat(name)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// countedDisk has as many free bytes as some files are smaller than full.
type countedDisk struct {
	vfs.FS
	files []string
	full  int64
}

func (d *countedDisk) FreeBytes(string) (uint64, error) {
	free := d.full
	for _, name := range d.files {
		if info, err := os.Stat(name); err == nil {
			free -= info.Size()
		}
	}
	return uint64(max(free, 0)), nil
}

// TestStartWithoutARecycler: what only makes the broker faster, or helps on a full disk, does not keep it from
// starting.
func TestStartWithoutARecycler(t *testing.T) {
	dir := brokertest.TwoTopics(t)
	fsys := vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
		if op.Name == dir+"/recycle" || op.Name == dir+"/ballast" {
			return errors.New("bad sector")
		}
		return nil
	})
	b := brokertest.Start(t, broker.Options{DataDir: dir, FS: fsys})
	brokertest.Put(t, b, "a", 0, "second")
	brokertest.Await(t, b, "a", 0, "first", "second")
	b.Parts.Maintenance.Partitions(true)
}
