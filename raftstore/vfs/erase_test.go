package vfs

import (
	"bytes"
	"math"
	"path"
	"testing"
)

func TestErase(t *testing.T) {
	for dir, fsys := range map[string]FS{t.TempDir(): OS(), "/": NewMem()} {
		name, want := path.Join(dir, "file"), bytes.Repeat([]byte{7}, 3*erasePiece+100)
		f, err := fsys.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(want, 0); err != nil {
			t.Fatal(err)
		}
		for _, span := range [][2]int64{{10, 5000}, {erasePiece + 1, math.MaxInt64}} {
			clear(want[span[0]:min(span[1], int64(len(want)))])
			if err := Erase(f, span[0], span[1]); err != nil {
				t.Fatal(err)
			}
			if got, err := ReadFile(fsys, name); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%T has other content after erasing %v: %v", fsys, span, err)
			}
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
