package log

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wasmill/wasmill/core/record"
	"github.com/wasmill/wasmill/core/record/recordtest"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

// verifiedLog is a log on the disk whose entries have one record each, which is large enough for a span.
type verifiedLog struct {
	*Log
	t     *testing.T
	start int64 // position of the first frame with a record
}

// withVerifiedLog runs a test with a fake clock on a log of three records, none of which is verified.
func withVerifiedLog(t *testing.T, name string, test func(l verifiedLog)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			l := verifiedLog{diskLog(t, t.TempDir(), Options{}), t, 0}
			for l.active == nil || l.active.capacity-l.start < 8*minSpanBytes { // the first segments are small
				filler := noop(l.lastIndex()+1, 1)
				filler.Extensions = make([]byte, minSpanBytes)
				store(t, l.Log, filler)
				l.start = l.active.tail.Load().size
			}
			for range 3 {
				l.write(minSpanBytes)
			}
			l.expect(0, 0)
			test(l)
		})
	})
}

func (l verifiedLog) lastIndex() uint64 { return l.segmentList.state.Load().tail().lastIndex }

func (l verifiedLog) write(size int) {
	store(l.t, l.Log, command(l.lastIndex()+1, 1, recordtest.Opaque(1, 1, size, byte(l.EndOffset()))))
}

func (l verifiedLog) read(from, to int64) []byte {
	l.t.Helper()
	b, err := l.Read(nil, from, to, 1<<20)
	if err != nil {
		l.t.Fatal(err)
	}
	return b
}

// expect checks that the verified spans at an offset end at next, and have the bytes that Read returns.
func (l verifiedLog) expect(offset, next int64) {
	l.t.Helper()
	s := FindVerifiedSpans(l.Log, offset, l.EndOffset(), 1<<20)
	if s == nil {
		if next != offset {
			l.t.Fatalf("no spans at offset %d", offset)
		}
		return
	}
	if got := spanBytes(l.t, s); s.Next != next || !bytes.Equal(got, l.read(offset, next)) {
		l.t.Fatalf("the spans at offset %d end at %d, want %d and the bytes of Read", offset, s.Next, next)
	}
}

// damage overwrites a byte of the first record, as another process would. It repeats that until the file's change time
// has moved, because older kernels have a coarse clock.
func (l verifiedLog) damage() {
	f, err := vfs.OS().Open(l.active.name)
	if err != nil {
		l.t.Fatal(err)
	}
	defer f.Close()
	for before := vfs.ChangeTime(f); vfs.ChangeTime(f) == before; {
		if _, err := f.WriteAt([]byte{0xff}, l.start+1000); err != nil {
			l.t.Fatal(err)
		}
	}
}

func TestVerifiedSpans(t *testing.T) {
	withVerifiedLog(t, "reads extend the range", func(l verifiedLog) {
		l.read(0, 1)
		l.expect(0, 1)
		l.expect(1, 1)
		l.read(1, 3)
		l.expect(0, 3)
	})
	withVerifiedLog(t, "a skipped entry is not verified", func(l verifiedLog) {
		l.read(0, 1)
		l.read(2, 3)
		l.expect(1, 1)
		l.expect(2, 3)
	})
	withVerifiedLog(t, "appends extend the range", func(l verifiedLog) {
		l.write(minSpanBytes)
		l.write(minSpanBytes)
		l.expect(2, 2)
		l.expect(3, 5)
	})
	withVerifiedLog(t, "a truncation ends the range", func(l verifiedLog) {
		l.read(0, 3)
		if err := l.DeleteRange(l.lastIndex(), l.lastIndex()); err != nil {
			l.t.Fatal(err)
		}
		l.expect(0, 0)
	})
	withVerifiedLog(t, "the range expires", func(l verifiedLog) {
		l.read(0, 3)
		time.Sleep(verifiedFor - 1)
		l.expect(0, 3)
		time.Sleep(time.Nanosecond)
		l.expect(0, 0)
	})
	withVerifiedLog(t, "a first batch above the limit is left to Read", func(l verifiedLog) {
		l.read(0, 3)
		if s := FindVerifiedSpans(l.Log, 0, 3, len(l.read(0, 1))-1); s != nil {
			l.t.Errorf("got %d bytes", len(spanBytes(l.t, s)))
		}
	})
}

func TestVerifiedSpansHideNoDamage(t *testing.T) {
	withVerifiedLog(t, "another process writes", func(l verifiedLog) {
		l.read(0, 3)
		l.damage()
		l.expect(0, 0)
	})
	withVerifiedLog(t, "an append follows that write", func(l verifiedLog) {
		l.read(0, 3)
		l.damage()
		l.write(minSpanBytes)
		l.expect(0, 0)
		l.expect(3, 4)
	})
	withVerifiedLog(t, "pages are evicted", func(l verifiedLog) {
		l.read(0, 3)
		if err := l.Sync(); err != nil {
			l.t.Fatal(err)
		}
		if !vfs.Evict(vfs.OS(), l.active.name) {
			l.t.Skip("this file system keeps its pages")
		}
		l.expect(0, 0)
		if _, err := os.ReadFile(l.active.name); err != nil { // reloads them without verification
			l.t.Fatal(err)
		}
		l.expect(0, 0)
	})
	withVerifiedLog(t, "the client stalls", func(l verifiedLog) {
		want := l.read(0, 3)
		sound, damaged := FindVerifiedSpans(l.Log, 0, 3, 1<<20), FindVerifiedSpans(l.Log, 0, 3, 1<<20)
		defer damaged.Close()
		time.Sleep(sendWithin + 1)
		if !bytes.Equal(spanBytes(l.t, sound), want) {
			l.t.Error("the spans differ from the batches")
		}
		l.damage()
		if n, err := damaged.WriteTo(io.Discard); n != 0 || !errors.Is(err, errFrameData) {
			l.t.Errorf("sent %d bytes: %v", n, err)
		}
	})
}

// TestVerifiedSpansHideNoHeaderDamage flips each bit of a batch's header that its checksum does not cover.
func TestVerifiedSpansHideNoHeaderDamage(t *testing.T) {
	const checksumAt = 17
	withVerifiedLog(t, "with the change time unnoticed", func(l verifiedLog) {
		header := slices.Clone(l.read(0, 3)[:record.HeaderSize])
		for bit := range 8 * checksumAt {
			flipped := slices.Clone(header)
			flipped[bit/8] ^= 1 << (bit % 8)
			if _, err := l.head.file.WriteAt(flipped, l.start+frameHeaderSize); err != nil {
				l.t.Fatal(err)
			}
			l.active.verified.changed = vfs.ChangeTime(l.head.file)
			l.expect(0, 0)
		}
	})
}
