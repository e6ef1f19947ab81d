package anchor

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestCopiesDifferAndMovesDoNot(t *testing.T) {
	root := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(dir string, want bool) {
		t.Helper()
		if copied, err := Copied(filepath.Join(root, dir, "anchor")); err != nil || copied != want {
			t.Fatalf("%s: copied is %v, %v", dir, copied, err)
		}
	}
	must(os.Mkdir(filepath.Join(root, "first"), 0o700))
	expect("first", false)
	must(os.Rename(filepath.Join(root, "first"), filepath.Join(root, "moved")))
	must(os.Chmod(filepath.Join(root, "moved", "anchor"), 0o640))
	expect("moved", false)

	original, err := Identify(filepath.Join(root, "moved", "anchor"))
	must(err)
	for copied := original; copied.BornAt == original.BornAt; { // the file system's clock is coarse
		must(os.RemoveAll(filepath.Join(root, "copy")))
		must(os.CopyFS(filepath.Join(root, "copy"), os.DirFS(filepath.Join(root, "moved"))))
		copied, err = Identify(filepath.Join(root, "copy", "anchor"))
		must(err)
		if original.BornAt == 0 {
			break
		}
	}
	expect("copy", true)
	expect("copy", true)
	must(Set(filepath.Join(root, "copy", "anchor")))
	expect("copy", false)

	must(os.WriteFile(filepath.Join(root, "copy", "anchor"), []byte("{"), 0o600))
	if copied, err := Copied(filepath.Join(root, "copy", "anchor")); !copied || err == nil {
		t.Errorf("a damaged anchor: copied is %v, %v", copied, err)
	}
}

func TestCopyWithoutAnAnchor(t *testing.T) {
	before, after := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	for kind, tt := range map[string]struct {
		age     time.Duration // at the last modification
		lastUse time.Time
		want    bool
	}{
		"original":            {time.Second, after, false},
		"never used":          {time.Second, time.Time{}, false},
		"times preserved":     {-time.Hour, time.Time{}, true},
		"times not preserved": {time.Second, before, true},
		"used since the copy": {time.Minute, before, false},
	} {
		dir, lastUse := t.TempDir(), func() time.Time { return tt.lastUse }
		name, first := filepath.Join(dir, "anchor"), filepath.Join(dir, "first")
		err := errors.Join(Inherit(name, first, lastUse), os.WriteFile(first, []byte("x"), 0o600))
		id, _ := Identify(first)
		err = errors.Join(err, os.Chtimes(first, time.Time{}, time.Unix(0, id.BornAt).Add(tt.age)))
		for range 2 { // the verdict outlasts the next use
			err = errors.Join(err, Inherit(name, first, lastUse), os.WriteFile(first, []byte("y"), 0o600))
			tt.lastUse = after
			if copied, failure := Copied(name); err != nil || failure != nil || copied != (tt.want && id.BornAt != 0) {
				t.Errorf("%s: copied is %v, %v, %v", kind, copied, err, failure)
			}
		}
	}
}

func TestMatches(t *testing.T) {
	for _, tt := range []struct {
		name             string
		recorded, actual Identity
		want             bool
	}{
		{"same", Identity{Inode: 1, BornAt: 100}, Identity{Inode: 1, BornAt: 100}, true},
		{"inode reused", Identity{Inode: 1, BornAt: 100}, Identity{Inode: 1, BornAt: 200}, false},
		{"inode renumbered", Identity{Inode: 1, BornAt: 100}, Identity{Inode: 2, BornAt: 100}, true},
		{"no birth time", Identity{Inode: 1, BornAt: 100}, Identity{Inode: 1, BornAt: 0}, true},
		{"no birth time, other inode", Identity{Inode: 1, BornAt: 0}, Identity{Inode: 2, BornAt: 0}, false},
		{"restart under gVisor", Identity{ModifiedAt: 7, Links: 2}, Identity{ModifiedAt: 7, Links: 2}, true},
		{"upgrade under gVisor", Identity{Inode: 1}, Identity{ModifiedAt: 7, Links: 1}, true},
		{"first start under gVisor", Identity{Inode: 1, BornAt: 100}, Identity{ModifiedAt: 7, Links: 1}, true},
		{"copy with other times", Identity{ModifiedAt: 7, Links: 2}, Identity{ModifiedAt: 8, Links: 2}, false},
		{"copy without the link", Identity{ModifiedAt: 7, Links: 2}, Identity{ModifiedAt: 7, Links: 1}, false},
		{"copy of an earlier release", Identity{}, Identity{ModifiedAt: 7, Links: 1}, false},
	} {
		if got := tt.recorded.matches(tt.actual); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}
