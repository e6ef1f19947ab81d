package partition

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/core/errcode"
	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// fillDisk leaves no room for the smallest record, and so many free bytes on the disk.
func fillDisk(t *testing.T, p *Partition, fsys vfs.FS, leave int64) {
	t.Helper()
	for _, size := range []int{16 << 10, 500, 1} {
		var err error
		for err == nil {
			_, err = p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, strings.Repeat("x", size))})
		}
		wantCode(t, err, errcode.DiskFull)
	}
	free, err := fsys.FreeBytes(".")
	succeeds(t, err)
	ballast(t, fsys, int64(free)-leave)
}

func TestMarkersHaveRoomOnAFullDisk(t *testing.T) {
	const open = 500 // their markers exceed the log's spare
	fsys := vfs.NewMem(vfs.WithCapacity(1<<20 + 100<<10))
	r := newRig(t, fsys)
	p := r.open()
	defer r.close(p)
	for id := range int64(open) {
		succeeds(t, appendIn(t, p, record.Transaction{ProducerID: id}, "a=open"))
	}
	fillDisk(t, p, fsys, 0)
	wantCode(t, mark(t, p, record.Transaction{ProducerID: open}, false), errcode.DiskFull) // it ends nothing
	for id := range int64(open) {
		for range 2 { // a coordinator repeats markers
			succeeds(t, mark(t, p, record.Transaction{ProducerID: id}, id%2 == 0))
		}
	}
	if left := p.OpenTransactions(); len(left) > 0 {
		t.Errorf("%d transactions are still open", len(left))
	}
}

func TestEssentialAppendsUseSmallSegments(t *testing.T) {
	fsys := vfs.NewMem(vfs.WithCapacity(1<<20 + 100<<10))
	r := newRig(t, fsys)
	p := r.open()
	defer r.close(p)
	fillDisk(t, p, fsys, 100<<10)
	for range 100 { // more than the log's spare
		_, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, strings.Repeat("x", 300)), Essential: true})
		succeeds(t, err)
	}
	_, err := p.Append(t.Context(), Append{Data: batchOf(t, 0, nil, "x")})
	wantCode(t, err, errcode.DiskFull)
}
