package catalog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// TestFilesAreLeftAlone: files count as restored when they differ from the damaged ones and do not change any more.
func TestFilesAreLeftAlone(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "snapshots", "1")
	if err := errors.Join(os.Mkdir(filepath.Dir(name), 0o700), os.WriteFile(name, []byte("damaged"), 0o600)); err != nil {
		t.Fatal(err)
	}
	w := WatchFiles(vfs.OS(), dir)
	look := func(what string, want bool) {
		t.Helper()
		w.Look(vfs.OS(), dir)
		if w.Restored() != want {
			t.Errorf("%s: restored is %v", what, !want)
		}
	}
	look("at first", false)
	look("unchanged", false)
	at := time.Now()
	for range 3 {
		at = at.Add(time.Second)
		if err := os.Chtimes(name, at, at); err != nil {
			t.Fatal(err)
		}
		look("while it is written", false)
	}
	look("left alone", true)
	w = WatchFiles(vfs.OS(), dir)
	backup := filepath.Join(dir, "backup")
	if err := errors.Join(os.WriteFile(backup, []byte("damaged"), 0o600), os.Chtimes(backup, at, at), os.Rename(backup, name)); err != nil {
		t.Fatal(err)
	}
	look("restored with its size and time", false)
	look("restored with its size and time, left alone", true)
	w = WatchFiles(vfs.OS(), dir)
	look("damaged again", false)
	look("damaged again, left alone", false)
	if err := os.RemoveAll(filepath.Dir(name)); err != nil {
		t.Fatal(err)
	}
	look("removed", false)
	look("removed, left alone", true)
	var none WatchedFiles
	none.Look(vfs.OS(), dir)
	none.Look(vfs.OS(), dir)
	if none.Watched() || none.Restored() {
		t.Error("what is not watched is restored")
	}
}
