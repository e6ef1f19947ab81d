package statestore

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func contentOf(t *testing.T, fs vfs.FS, name string) []byte {
	file, err := fs.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	content, err := io.ReadAll(file)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// Pebble has the key in a table and in its manifest, and the value in a table.
func TestNoFileShowsAKeyOrValue(t *testing.T) {
	disk := vfs.NewMem()
	c, key, value := newCopy(t, disk), []byte("ann@example.org"), []byte("q7Zk2-Lm9x")
	batch := c.NewBatch()
	batch.Set(key, value)
	if err := batch.Apply(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.store.db.(pebbleDB).Flush(); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Get(key); err != nil || !bytes.Equal(got, value) {
		t.Fatalf("got %q, %v", got, err)
	}
	names, _ := disk.List("state")
	tables := 0
	for _, name := range names {
		if name == "LOCK" {
			continue
		}
		if strings.HasSuffix(name, ".sst") {
			tables++
		}
		if content := contentOf(t, disk, "state/"+name); bytes.Contains(content, key) || bytes.Contains(content, value) {
			t.Errorf("%s shows the entry", name)
		}
	}
	if tables == 0 {
		t.Errorf("control: no table among %q", names)
	}
}

func TestEncryptedFiles(t *testing.T) {
	disk, plain, seen := vfs.NewMem(), bytes.Repeat([]byte("0123456"), 10), map[string]bool{}
	for range 2 {
		fs, _ := encrypt(disk)
		for _, name := range []string{"a", "b"} {
			file, _ := fs.Create(name, vfs.WriteCategoryUnspecified)
			_, _ = file.Write(bytes.Clone(plain[:21]))
			_, _ = file.Write(bytes.Clone(plain[21:]))
			for from := range plain {
				got := make([]byte, len(plain)-from)
				if _, err := file.ReadAt(got, int64(from)); err != nil || !bytes.Equal(got, plain[from:]) {
					t.Fatalf("from %d: got %q, %v", from, got, err)
				}
			}
			_ = file.Close()
			if got := contentOf(t, fs, name); !bytes.Equal(got, plain) {
				t.Errorf("read %q", got)
			}
			seen[string(contentOf(t, disk, name))] = true
		}
	}
	if len(seen) != 4 {
		t.Error("two files or two databases share a key stream")
	}
}
