package harness

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// PassAsSnapshot makes a file copy of a data directory look like a disk snapshot, which preserves the identity of files.
func PassAsSnapshot(t testing.TB, copied, original string) {
	t.Helper()
	const anchor = "anchor.json"
	name := filepath.Join(copied, anchor)
	if err := errors.Join(os.Remove(name), os.Link(filepath.Join(original, anchor), name)); err != nil {
		t.Fatal(err)
	}
}
