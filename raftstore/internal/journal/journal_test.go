package journal

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"syscall"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

const name = "/journal"

type source struct {
	flushes int
	err     error
}

func (s *source) Flush() error {
	s.flushes++
	return s.err
}

func create(t *testing.T, fsys vfs.FS) *Writer {
	t.Helper()
	w, err := Create(fsys, name, MinBytes, func() {})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func sample(n int) Record {
	return Record{Place{Dir: "t/0", Sequence: 1, Salt: 2, Generation: 3, Pos: uint32(n)}, bytes.Repeat([]byte{7}, n)}
}

func add(w *Writer, s Source, r Record) *Commit {
	return w.Add(s, r.Place, [][]byte{r.Data}, len(r.Data))
}

func commit(t *testing.T, w *Writer, s Source, r Record) {
	t.Helper()
	if err := add(w, s, r).Wait(); err != nil {
		t.Fatal(err)
	}
}

func wantRecords(t *testing.T, disk *vfs.Mem, want ...Record) {
	t.Helper()
	if got, err := Read(disk.CrashClone(nil), name); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%d records are durable, expected %d: %v", len(got), len(want), err)
	}
}

func TestFormatGolden(t *testing.T) {
	r := sample(2)
	block := finishBlock(appendRecord(make([]byte, blockHeaderSize), r.Place, [][]byte{r.Data}, 2), 9)
	for _, c := range []struct {
		got  []byte
		want string
	}{
		{halfHeader(9, 1<<20), "574d4a4f55524e4c" + "01000000" + "00000000" + "0900000000000000" + "0000100000000000" + "374e0500"},
		{bytes.TrimRight(block, "\x00"), "0900000000000000" + "d8768754" + "25000000" +
			"0100000000000000" + "0200000000000000" + "03000000" + "02000000" + "03000000" + "02000000" + "742f30" + "0707"},
	} {
		if got := hex.EncodeToString(c.got); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestRecordsShareOneSync(t *testing.T) {
	disk := vfs.NewMem()
	faulty := vfs.NewFaulty(disk, nil)
	w := create(t, faulty)
	before := faulty.Ops()
	first, second := add(w, new(source), sample(10)), add(w, new(source), sample(5000))
	if err := errors.Join(second.Wait(), first.Wait()); err != nil || faulty.Ops() != before+2 {
		t.Fatalf("%d operations: %v", faulty.Ops()-before, err)
	}
	wantRecords(t, disk, sample(10), sample(5000))
}

func TestOverlappingCommitsReuseTheirBuffers(t *testing.T) {
	var w *Writer
	var next *Commit
	s := new(source)
	w = create(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncData && w != nil && next == nil {
			next = add(w, s, sample(1))
		}
		return nil
	}))
	buffers := map[*byte]bool{}
	for c, i := add(w, s, sample(1)), 0; i < 5; c, i, next = next, i+1, nil {
		if i >= 2 { // the first two grow when they are padded
			buffers[&c.block[0]] = true
		}
		if err := c.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	if len(buffers) != 2 {
		t.Errorf("three commits used %d buffers", len(buffers))
	}
}

func TestFullJournalRefusesUntilItsCheckpoint(t *testing.T) {
	disk := vfs.NewMem()
	w, broken, sound := create(t, disk), &source{err: syscall.EIO}, new(source)
	commit(t, w, broken, sample(26<<10))
	commit(t, w, sound, sample(27<<10))
	if add(w, sound, sample(1)) != nil {
		t.Fatal("a full journal accepted a record")
	}
	if err := w.Checkpoint(false); !errors.Is(err, syscall.EIO) || sound.flushes != 1 {
		t.Fatalf("%d flushes: %v", sound.flushes, err)
	}
	commit(t, w, sound, sample(1))
	wantRecords(t, disk, sample(26<<10), sample(1))
	broken.err = nil
	if err := w.Checkpoint(true); err != nil {
		t.Fatal(err)
	}
	wantRecords(t, disk)
}

func TestFailedCommitStopsTheWriter(t *testing.T) {
	faulty := vfs.NewFaulty(vfs.NewMem(), nil)
	w := create(t, faulty)
	faulty.SetHook(vfs.FailAt(faulty.Ops()+2, syscall.EIO))
	if err := add(w, new(source), sample(1)).Wait(); !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	if add(w, new(source), sample(1)) != nil || w.Failure() == nil {
		t.Fatal("the writer continues after a failed sync")
	}
}

func TestDamageIsNotATornTail(t *testing.T) {
	for _, c := range []struct {
		pos     int64
		damaged bool
	}{
		{0, true}, {20, true}, {MinBytes/2 + 8, true}, // headers
		{pageSize, true}, {pageSize + 12, true}, {pageSize + 60, true}, // the first block
		{2 * pageSize, false}, {2*pageSize + 60, false}, // the last block
	} {
		disk := vfs.NewMem()
		w := create(t, disk)
		commit(t, w, new(source), sample(100))
		commit(t, w, new(source), sample(200))
		b := []byte{0}
		_, readErr := w.file.ReadAt(b, c.pos)
		if _, err := w.file.WriteAt([]byte{^b[0]}, c.pos); err != nil || readErr != nil {
			t.Fatal(err, readErr)
		}
		records, err := w.Read()
		if errors.Is(err, ErrDamaged) != c.damaged || !c.damaged && len(records) != 1 {
			t.Errorf("byte %d: %d records, %v", c.pos, len(records), err)
		}
	}
}

func FuzzRecords(f *testing.F) {
	r := sample(3)
	f.Add(appendRecord(nil, r.Place, [][]byte{r.Data}, 3))
	f.Add(appendRecord(nil, Place{Dir: "../outside"}, nil, 0))
	f.Add(appendRecord(nil, r.Place, nil, 1<<31-1))
	f.Fuzz(func(t *testing.T, b []byte) {
		records, err := readRecords(nil, b)
		var again []byte
		for _, r := range records {
			again = appendRecord(again, r.Place, [][]byte{r.Data}, len(r.Data))
		}
		if err == nil && !bytes.Equal(again, b) {
			t.Fatalf("%x was decoded as %x", b, again)
		}
	})
}

func TestEraseOverwritesBlocks(t *testing.T) {
	disk, s := vfs.NewMem(), new(source)
	w := create(t, disk)
	holdsRecords := func() bool {
		content, err := vfs.ReadFile(disk.CrashClone(nil), name)
		if err != nil {
			t.Fatal(err)
		}
		return bytes.Contains(content, sample(100).Data)
	}
	commit(t, w, s, sample(5000))
	if err := w.Checkpoint(true); err != nil || !holdsRecords() {
		t.Fatalf("control: the record is gone after a checkpoint: %v", err)
	}
	commit(t, w, s, sample(100))
	if err := w.Erase(); err != nil || holdsRecords() || s.flushes != 2 {
		t.Fatalf("records remain, or %d flushes are not 2: %v", s.flushes, err)
	}
	commit(t, w, s, sample(3))
	wantRecords(t, disk, sample(3))
}
