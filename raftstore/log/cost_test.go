package log

import (
	"bytes"
	"fmt"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// counts is what an Observer was told.
type counts struct{ entries, bytes, syncs int64 }

func (c *counts) Appended(entries int, bytes int64) {
	c.entries, c.bytes = c.entries+int64(entries), c.bytes+bytes
}

func (c *counts) Synced(time.Duration) { c.syncs++ }

// TestSyncsAreNotWasted: an append syncs once, or once for each of the two segments that it writes to, and a Sync
// without anything new does nothing.
func TestSyncsAreNotWasted(t *testing.T) {
	var seen counts
	l := openLog(t, vfs.NewMem(), Options{SegmentBytes: 16 << 10, Observer: &seen})
	want, bytes := int64(0), int64(0)
	for index := uint64(1); index < 60; index += 2 {
		segments, size := len(l.state.Load().segments), l.SizeBytes()
		split := segments > 0 && room(l) >= 2400 && room(l) < 4800 // the first entry fits, the second does not
		store(t, l, filling(index, 2400), filling(index+1, 2400))
		if want++; split {
			want++
		}
		bytes += l.SizeBytes() - size - int64(len(l.state.Load().segments)-segments)*segmentHeaderSize
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
		if seen != (counts{int64(index) + 1, bytes, want}) {
			t.Fatalf("after entry %d: %+v, want %d bytes and %d syncs", index+1, seen, bytes, want)
		}
	}
	if want == 30 {
		t.Fatal("no append wrote to two segments: this test proves less than it says")
	}
}

// TestRelaxedLogIsSyncedInTime: maintenance syncs as soon as so much lacks it, and not before.
func TestRelaxedLogIsSyncedInTime(t *testing.T) {
	var seen counts
	l := openLog(t, vfs.NewMem(), Options{Flush: FlushRelaxed, Observer: &seen, syncBehind: 10_000})
	for index := uint64(1); index <= 40; index++ {
		if index == 1 { // the segment's header counts too
			store(t, l, filling(1, 2000-segmentHeaderSize%2000))
			continue
		}
		store(t, l, filling(index, 2000))
		if behind := l.active.tail.Load().size - l.durable; behind >= l.maintenance.syncBehind {
			t.Fatalf("%d bytes lack a sync after entry %d", behind, index)
		}
	}
	if total := l.active.tail.Load().size; seen.syncs != total/l.maintenance.syncBehind {
		t.Errorf("%d syncs of %d bytes", seen.syncs, total)
	}
}

// TestNextSegmentIsReadyInTime: no append has to make a segment while there is space.
func TestNextSegmentIsReadyInTime(t *testing.T) {
	l := openLog(t, vfs.NewMem(), Options{SegmentBytes: 16 << 10})
	for index := uint64(1); index < 100; index++ {
		store(t, l, filling(index, 1000))
		if full := l.active.tail.Load().size > l.active.capacity/2; full != (l.next != nil) {
			t.Fatalf("after entry %d the segment has %d bytes left, the next one is ready: %v", index, room(l), l.next != nil)
		}
	}
}

// TestWaitingReadersCostNothing: who has read everything asks again and again.
func TestWaitingReadersCostNothing(t *testing.T) {
	faulty := vfs.NewFaulty(vfs.NewMem(), nil)
	l := openLog(t, faulty, Options{})
	store(t, l, entry(1, 1, 1000), entry(2, 1, 1000))
	before := faulty.Ops()
	for _, at := range []int64{1, 2} { // the high watermark, and the end
		got, err := l.Read(nil, at, at, 1<<20)
		if err != nil || len(got) != 0 || cap(got) != 0 {
			t.Errorf("%d bytes in a buffer of %d, %v", len(got), cap(got), err)
		}
	}
	var e raft.Log
	if err := l.GetLog(3, &e); err != raft.ErrLogNotFound {
		t.Error(err)
	}
	if n := faulty.Ops() - before; n != 0 {
		t.Errorf("%d operations on files", n)
	}
}

// TestOpenReadsNoPreparedSegment: of a segment that was prepared and not used, a start reads the header alone.
func TestOpenReadsNoPreparedSegment(t *testing.T) {
	mem := vfs.NewMem()
	o := Options{SegmentBytes: 4 << 20}
	l := openLog(t, mem, o)
	for index := uint64(1); l.next == nil || l.next.capacity < 4<<20; index++ {
		store(t, l, entry(index, 1, 300<<10))
	}
	name := l.next.name
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	read := int64(0)
	openLog(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Name == name {
			read += op.Length
		}
		return nil
	}), o)
	if read == 0 || read > 2*segmentHeaderSize {
		t.Errorf("%d bytes of it were read", read)
	}
}

// TestFewSegmentsStayOpen: reading a whole log does not leave all its files open.
func TestFewSegmentsStayOpen(t *testing.T) {
	open := 0
	l := openLog(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		switch op.Kind {
		case vfs.OpCreate, vfs.OpOpen:
			open++
		case vfs.OpClose:
			open--
		}
		return nil
	}), Options{SegmentBytes: 16 << 10})
	open = 0 // there was no start file to open
	const last = 200
	for index := uint64(1); index <= last; index++ {
		store(t, l, filling(index, 1000))
	}
	var e raft.Log
	for round := range 3 {
		for index := uint64(1); index <= last; index++ {
			if err := l.GetLog(index, &e); err != nil {
				t.Fatal(err)
			}
		}
		if want := defaultCached + 2; open != want { // and the active and the next one
			t.Fatalf("round %d: %d files are open, want %d", round, open, want)
		}
	}
	if err := l.Close(); err != nil || open != 0 {
		t.Errorf("%d files are open after the end, %v", open, err)
	}
}

func TestConsumersAtTheEndReadOnlyNewFrames(t *testing.T) {
	const frameBytes = 1000
	read := int64(0)
	l := openLog(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpRead {
			read += op.Length
		}
		return nil
	}), Options{})
	for index := uint64(1); index <= 2*FirstSegmentBytes/frameBytes; index++ {
		offset, e := l.state.Load().tail().nextOffset, filling(index, frameBytes)
		store(t, l, e)
		for consumer := range 3 {
			read = 0
			if got, err := l.Read(nil, offset, math.MaxInt64, 1<<20); err != nil || !bytes.Equal(got, e.Data) || read != frameBytes {
				t.Fatalf("entry %d, consumer %d: %d bytes were read for %d: %v", index, consumer, read, len(got), err)
			}
		}
	}
}

// TestLookUpsReadLittle: an entry that is looked up costs an index interval, and the one after it nothing but itself,
// also when the index file is gone or does not check.
func TestLookUpsReadLittle(t *testing.T) {
	mem := vfs.NewMem()
	l := openLog(t, mem, Options{})
	last := uint64(0)
	for len(l.state.Load().segments) < 2 {
		last++
		store(t, l, filling(last, 1000))
	}
	sealed := l.state.Load().segments[0].tail.Load().lastIndex
	name := l.state.Load().segments[0].indexName()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	read := int64(0)
	faulty := vfs.NewFaulty(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpRead {
			read += op.Length
		}
		return nil
	})
	for what, damage := range map[string]func(){
		"as it is": func() {},
		"garbled":  func() { garble(t, mem, name, 60, 1) },
		"missing": func() {
			if err := mem.Remove(name); err != nil {
				t.Fatal(err)
			}
		},
	} {
		damage()
		l := openLog(t, faulty, Options{})
		var e raft.Log
		get := func(index uint64) int64 {
			read = 0
			if err := l.GetLog(index, &e); err != nil {
				t.Fatal(err)
			}
			return read
		}
		get(sealed) // loads the index
		for index := sealed - 1; index > 50; index -= 50 {
			if n := get(index); n > 2*indexInterval+1000 {
				t.Errorf("%s: entry %d costs %d bytes", what, index, n)
			}
			if n := get(index + 1); n != 1000 {
				t.Errorf("%s: the next entry costs %d bytes", what, n)
			}
		}
		if _, err := readIndex(mem, l.state.Load().segments[0], l.state.Load().segments[0].tail.Load()); err != nil {
			t.Errorf("%s: the index file is not made again: %v", what, err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestOpeningTakesLittleMemory: logs that are opened one after the other read through one buffer.
func TestOpeningTakesLittleMemory(t *testing.T) {
	fsys := vfs.NewMem()
	l := openLog(t, fsys, Options{})
	store(t, l, filling(1, 2000))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const times = 100
	for range times {
		if err := openLog(t, fsys, Options{}).Close(); err != nil {
			t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / times; each > scanWindow/2 {
		t.Errorf("an opening takes %d bytes", each)
	}
}

// TestOpeningReadsWhatWasWritten: the rest of the last segment, which may have 64 MiB, is not read.
func TestOpeningReadsWhatWasWritten(t *testing.T) {
	read := int64(0)
	fsys := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpRead {
			read += op.Length
		}
		return nil
	})
	l := openLog(t, fsys, Options{})
	store(t, l, filling(1, 2000))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	read = 0
	openLog(t, fsys, Options{})
	if read == 0 || read > FirstSegmentBytes/2 {
		t.Errorf("%d bytes are read of a log that has 2,000", read)
	}
}

// TestLogsShareOpenSegments: how many files stay open depends on the cache, and not on how many logs are read.
func TestLogsShareOpenSegments(t *testing.T) {
	fsys := vfs.NewMem()
	const logs, last, most = 5, 100, 3
	cache := NewSegmentCache(most)
	var all []*Log
	for n := range logs {
		l, err := Open(fsys, fmt.Sprint("log-", n), Options{SegmentBytes: 16 << 10, Cache: cache, inline: true})
		if err != nil {
			t.Fatal(err)
		}
		for index := uint64(1); index <= last; index++ {
			store(t, l, filling(index, 1000))
		}
		all = append(all, l)
	}
	open := 0
	for _, l := range all {
		var e raft.Log
		for index := uint64(1); index <= last; index++ {
			if err := l.GetLog(index, &e); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, l := range all {
		for _, s := range l.state.Load().segments {
			if s.file != nil {
				open++
			}
		}
	}
	if want := most + logs; open != want { // each log has its active one
		t.Errorf("%d segments are open, want %d", open, want)
	}
	for _, l := range all {
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if cache.order.Len() != 0 || len(cache.at) != 0 {
		t.Errorf("%d segments of closed logs are in the cache", cache.order.Len())
	}
}
