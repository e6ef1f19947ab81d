package log

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// exportAll exports chunks of about a size.
func exportAll(t testing.TB, p *Pinned, from, to int64, size int) (chunks [][]byte) {
	t.Helper()
	for from < to {
		chunk, err := p.Export(nil, ExportRange{from, to, func(_ int64, _, total int) bool { return total >= size }})
		if err != nil {
			t.Fatal(err)
		}
		if len(chunk) == 0 {
			break
		}
		for e := range ExportedEntries(chunk) {
			from = e.NextOffset
		}
		chunks = append(chunks, chunk)
	}
	return chunks
}

func importAll(fsys vfs.FS, o Import, chunks [][]byte) (index uint64, err error) {
	m, err := NewImporter(fsys, crashDir, o)
	if err != nil {
		return 0, err
	}
	defer m.Close()
	for _, chunk := range chunks {
		if err := m.Add(chunk); err != nil {
			return 0, err
		}
	}
	return m.Finish()
}

// churn appends, compacts and trims at random.
func churn(rt *rapid.T, t testing.TB, k *keyedLog) {
	for range rapid.IntRange(0, 60).Draw(rt, "steps") {
		var err error
		switch step := rapid.IntRange(0, 19).Draw(rt, "step"); step {
		case 0:
			k.seal(t)
			k.compact(t, nil)
		case 1:
			_, err = k.Retain(Retention{BeforeOffset: rapid.Int64Range(0, k.EndOffset()).Draw(rt, "start")}, k.index)
		default:
			padding := bytes.Repeat([]byte("x"), rapid.SampledFrom([]int{0, 900, 900, 70 << 10}).Draw(rt, "size"))
			err = k.store(pairs(t, fmt.Sprintf("k%d=%d%s", step%5, k.index, padding), fmt.Sprintf("j%d=v", step%2)))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// An imported log has what was pinned, whatever happened to the original since, and survives a power loss.
func TestPinExportImport(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		k := newKeyedLog(t, vfs.NewMem(), 8<<10)
		defer k.Close()
		churn(rt, t, k)
		want, end := k.all(t), k.EndOffset()
		p, err := Pin(k.Log)
		if err != nil {
			rt.Fatal(err)
		}
		churn(rt, t, k)
		o := Import{p.StartOffset, max(p.StartOffset, p.CompactedEnd), end, 1, 16 << 10}
		disk := vfs.NewMem()
		index, err := importAll(disk, o, exportAll(t, p, o.StartOffset, end, 3000))
		if err != nil {
			rt.Fatal(err)
		}
		p.Release()
		expectOnlyOwnSegments(rt, k)

		restored := newKeyedLog(t, disk.CrashClone(nil), 16<<10)
		defer restored.Close()
		restored.index, restored.written = index, k.written[:end:end]
		if got := restored.all(t); fmt.Sprint(got) != fmt.Sprint(want) {
			rt.Fatalf("%d records instead of %d", len(got), len(want))
		}
		if restored.StartOffset() != o.StartOffset || restored.EndOffset() != end {
			rt.Fatalf("offsets %d to %d, want %+v", restored.StartOffset(), restored.EndOffset(), o)
		}
		churn(rt, t, restored)
		restored.reopen(t)
		restored.check(t)
	})
}

func expectOnlyOwnSegments(rt *rapid.T, k *keyedLog) {
	entries, _ := k.fs.ReadDir(crashDir)
	files := 0
	for _, e := range entries {
		if path.Ext(e.Name()) == segmentSuffix {
			files++
		}
	}
	if own := len(k.state.Load().segments); files > own+1 { // one may be prepared
		rt.Fatalf("%d files remain for %d segments", files, own)
	}
}

func TestImportRefusesGaps(t *testing.T) {
	k := newKeyedLog(t, vfs.NewMem(), 8<<10)
	defer k.Close()
	for range 3 {
		if err := k.store(pairs(t, "k=v")); err != nil {
			t.Fatal(err)
		}
	}
	p, _ := Pin(k.Log)
	defer p.Release()
	c := exportAll(t, p, 0, 3, 1)
	for name, chunks := range map[string][][]byte{
		"first": {c[1], c[2]}, "middle": {c[0], c[2]}, "last": {c[0], c[1]}, "repeated": {c[0], c[1], c[1], c[2]},
		"truncated": {c[0], c[1], c[2][:len(c[2])-1]},
	} {
		if _, err := importAll(vfs.NewMem(), Import{0, 0, 3, 1, 8 << 10}, chunks); !errors.Is(err, ErrExport) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestExportReportsDamage(t *testing.T) {
	k := newKeyedLog(t, vfs.NewMem(), 8<<10)
	defer k.Close()
	if err := k.store(pairs(t, "k=v")); err != nil {
		t.Fatal(err)
	}
	if _, err := k.file.WriteAt([]byte{0xff}, segmentHeaderSize+frameHeaderSize+4); err != nil {
		t.Fatal(err)
	}
	p, _ := Pin(k.Log)
	defer p.Release()
	if _, err := p.Export(nil, ExportRange{To: 1}); !errors.As(err, new(*CorruptionError)) {
		t.Errorf("error: %v", err)
	}
}

func TestExportGolden(t *testing.T) {
	const golden = "0500000000000000" + "0700000000000000" + "0300000000000000" + "0001000000000000" + "02000000" + "6162"
	h := frameHeader{kind: raft.LogCommand, baseOffset: 5, nextOffset: 7, term: 3, appendedAt: 256, dataLen: 2, index: 9}
	chunk := append(appendExportHeader(nil, &h), "ab"...)
	if got := hex.EncodeToString(chunk); got != golden {
		t.Errorf("got %s", got)
	}
	for e, err := range ExportedEntries(chunk) {
		if got := fmt.Sprint(e, err); got != "{5 7 3 256 [97 98]} <nil>" {
			t.Errorf("decoded %s", got)
		}
	}
}

// Whatever an importer accepts is a log that opens.
func FuzzImport(f *testing.F) {
	b := pairs(f, "k=v")
	f.Add(append(appendExportHeader(nil, &frameHeader{nextOffset: 1, term: 1, dataLen: uint32(len(b))}), b...), uint8(0), uint8(1))
	f.Fuzz(func(t *testing.T, chunk []byte, compacted, end uint8) {
		disk := vfs.NewMem()
		if _, err := importAll(disk, Import{0, int64(compacted), int64(end), 5, 8 << 10}, [][]byte{chunk}); err != nil {
			return
		}
		k := newKeyedLog(t, disk, 8<<10)
		defer k.Close()
		if k.EndOffset() != int64(end) {
			t.Errorf("the log ends at %d, not %d", k.EndOffset(), end)
		}
	})
}
