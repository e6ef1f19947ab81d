package log

import (
	"strings"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestWritesFillTheirBlocks: every write begins in a block that was written as a whole and ends with one, so that no
// block has to be read first; and little is written that nobody asked for, also of a log that has hardly begun.
func TestWritesFillTheirBlocks(t *testing.T) {
	for _, size := range []int{200, 3000, 70_000, 300_000} {
		whole, written, grown := map[string]int64{}, int64(0), int64(0)
		l := openLog(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if op.Kind != vfs.OpWrite || op.Offset == activationPos || strings.Contains(op.Name, indexSuffix) {
				return nil
			}
			end := op.Offset + op.Length
			if op.Offset > whole[op.Name] || end > whole[op.Name] && end%blockSize != 0 {
				t.Errorf("%d bytes at %d are written to %s, which has whole blocks up to %d", op.Length, op.Offset, op.Name, whole[op.Name])
			}
			whole[op.Name] = max(whole[op.Name], end)
			written += op.Length
			return nil
		}), Options{})
		for index := uint64(1); grown < 4<<20; index++ {
			before := written
			store(t, l, filling(index, size))
			if grown += int64(size); written-before > int64(2*size+maxPadding+2*blockSize) || written > 2*grown+min(grown, maxPadding)+4*blockSize {
				t.Fatalf("after %d bytes in appends of %d, %d are written, %d at last", grown, size, written, written-before)
			}
		}
	}
}

// TestRecycledBlocksAreWrittenOnce: what a recycled file has after the last frame is left there, but for the rest of a
// block.
func TestRecycledBlocksAreWrittenOnce(t *testing.T) {
	mem := vfs.NewMem()
	recycler, err := OpenRecycler(mem, "/data/recycle", 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	l := openLog(t, vfs.NewFaulty(mem, nil), Options{SegmentBytes: 64 << 10, Recycler: recycler})
	for index := uint64(1); index < 400; index++ {
		store(t, l, filling(index, 1000))
		if _, err := l.Retain(Retention{MaxBytes: 1}, index); err != nil {
			t.Fatal(err)
		}
		if n := l.padding.whole - l.active.tail.Load().size; n < 0 || l.padding.recycled && n >= blockSize {
			t.Fatalf("%d zeros behind entry %d, recycled %v", n, index, l.padding.recycled)
		}
	}
	if !l.padding.recycled {
		t.Fatal("no file was recycled: this test shows nothing")
	}
}

func TestOnlySmallWritesArePaddedBeyondTheirBlock(t *testing.T) {
	const end = 4<<20 + 96
	for size, want := range map[int64]int{64 << 10: maxPadding - 96, 1 << 20: blockSize - 96} {
		p := paddingFrom(end - size)
		if n := len(p.after(end-size, end, 16<<20, false)); n != want {
			t.Errorf("%d zeros follow a write of %d bytes, want %d", n, size, want)
		}
	}
}

// TestPaddingStaysInItsSegment: zeros do not make a file longer than its space.
func TestPaddingStaysInItsSegment(t *testing.T) {
	for _, recycled := range []bool{false, true} {
		for _, capacity := range []int64{9000, 16 << 10, 100_000, 400_000} {
			for end := int64(segmentHeaderSize) + 8; end <= capacity; end += 1000 {
				p := padding{whole: segmentHeaderSize, recycled: recycled}
				n := int64(len(p.after(end-8, end, capacity, false)))
				if end+n > capacity || n > maxPadding || p.whole != end+n || len(p.after(end-8, end, capacity, false)) > 0 {
					t.Fatalf("%d zeros after %d of %d, then %d", n, end, capacity, p.whole)
				}
			}
		}
	}
}
