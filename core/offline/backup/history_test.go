package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wasmill/wasmill/core/api"
	"github.com/wasmill/wasmill/raftstore/vfs"
)

func TestCopyKeepsItsBackupsApart(t *testing.T) {
	ctx, dir, copyDir, r := t.Context(), t.TempDir(), t.TempDir(), repository(vfs.NewMem())
	s := serve(t, dir)
	s.append(t, "a")
	first := must(r.Create(ctx, s.options))(t)
	s.stop()
	must(0, os.CopyFS(copyDir, os.DirFS(dir)))(t)

	copied := serve(t, copyDir)
	copied.append(t, "x") // its records continue those of the first backup
	if !must(r.Create(ctx, copied.options))(t).Forked {
		t.Error("the copy is not reported")
	}
	ofCopy := must(r.Create(ctx, copied.options))(t)
	if kept := must(r.Prune(ctx, PruneOptions{Keep: 1}))(t).Kept; !slices.Equal(kept, []string{first.ID, ofCopy.ID}) {
		t.Errorf("kept %v, want %s and %s", kept, first.ID, ofCopy.ID)
	}
	if m, err := r.Find(ctx, ""); err == nil || !strings.Contains(err.Error(), "copies") {
		t.Errorf("without an id, %v is chosen: %v", m, err)
	}

	moved := filepath.Join(t.TempDir(), "moved")
	must(0, os.Rename(dir, moved))(t)
	s = serve(t, moved)
	s.append(t, "b")
	second := must(r.Create(ctx, s.options))(t)
	if kept := must(r.Prune(ctx, PruneOptions{Keep: 1}))(t).Kept; second.Forked || !slices.Equal(kept, []string{ofCopy.ID, second.ID}) {
		t.Errorf("kept %v, want %s and %s", kept, ofCopy.ID, second.ID)
	}
	if a, b := restore(t, r, second.Manifest).letters(t), restore(t, r, ofCopy.Manifest).letters(t); a != "ab" || b != "ax" {
		t.Errorf("the original is restored as %q, and the copy as %q", a, b)
	}
}

// A reverted or cloned disk has the same files, cluster id and terms, but other records.
func TestDivergedHistoryIsCopiedAgain(t *testing.T) {
	for _, letters := range []string{"x", "xyz"} {
		dir, old, r := t.TempDir(), t.TempDir(), repository(vfs.NewMem())
		s := serve(t, dir)
		s.append(t, "a")
		s.stop()
		must(0, os.CopyFS(old, os.DirFS(dir)))(t)
		s = serve(t, dir)
		s.append(t, "bc")
		before := must(r.Create(t.Context(), s.options))(t)
		s.stop()
		for _, e := range must(os.ReadDir(dir))(t) {
			if e.Name() != "LOCK" {
				must(0, os.RemoveAll(filepath.Join(dir, e.Name())))(t)
			}
		}
		must(0, os.Remove(filepath.Join(old, "LOCK")))(t)
		must(0, os.CopyFS(dir, os.DirFS(old)))(t)
		s = serve(t, dir)
		s.append(t, letters)
		after := must(r.Create(t.Context(), s.options))(t)
		if got := restore(t, r, after.Manifest).letters(t); got != "a"+letters {
			t.Errorf("restored %q", got)
		}
		if kept := must(r.Prune(t.Context(), PruneOptions{Keep: 1}))(t).Kept; !slices.Contains(kept, before.ID) {
			t.Errorf("after %q, the only backup of the lost records was pruned", letters)
		}
	}
}

func TestContinues(t *testing.T) {
	taken := time.Unix(1000, 0)
	on := func(createdAt int64, fingerprints ...string) *Manifest {
		m := &Manifest{ClusterID: "C", TakenAt: taken}
		for _, f := range fingerprints {
			m.Directories = append(m.Directories, api.BackupDirectory{Fingerprint: f, CreatedAt: time.Unix(createdAt, 0)})
		}
		return m
	}
	marked, recovered := on(0, "a"), on(0, "a")
	marked.Copy, recovered.ClusterID = 7, "C.5.X"
	for name, c := range map[string]struct {
		older, now *Manifest
		want       bool
	}{
		"a broker was replaced":       {on(0, "a", "b"), on(0, "b", "c"), true},
		"all directories are copies":  {on(0, "a", "b"), on(0, "c", "d"), false},
		"a copy marked with RESTORED": {on(0, "a"), marked, false},
		"a recovery":                  {on(0, "a", "b"), recovered, true},
		"an upgrade":                  {on(0), on(999, "a"), true},
		"a copy after an old backup":  {on(0), on(1001, "a"), false},
		"a rollback":                  {on(0, "a"), on(0), true},
		"a rolling upgrade":           {on(0, "a", ""), on(0, "", "b"), true},
	} {
		if got := c.now.continues(c.older); got != c.want {
			t.Errorf("%s: continues is %v", name, got)
		}
	}
}
