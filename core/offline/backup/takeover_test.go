package backup

import (
	"os"
	"slices"
	"testing"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

func TestTakeOverJoinsTheSeries(t *testing.T) {
	ctx, r := t.Context(), repository(vfs.NewMem())
	copyOf := func(dir string) string {
		copied := t.TempDir()
		must(0, os.CopyFS(copied, os.DirFS(dir)))(t)
		return copied
	}
	backUp := func(dir string, takeOver bool) string {
		s := serve(t, dir)
		defer s.stop()
		if takeOver {
			must(s.broker.TakeOver(ctx, false))(t)
		}
		s.append(t, "a")
		return must(r.Create(ctx, s.options))(t).ID
	}
	expectKept := func(why string, want ...string) {
		t.Helper()
		if kept := must(r.Prune(ctx, PruneOptions{Keep: 1}))(t).Kept; !slices.Equal(kept, want) {
			t.Fatalf("%s: kept %v, want %v", why, kept, want)
		}
	}
	original := t.TempDir()
	backUp(original, false)
	first, second := copyOf(original), copyOf(original)
	ofOriginal := backUp(original, false) // both copies lack one of its records
	ofCopy := backUp(first, false)
	expectKept("before a take-over", ofOriginal, ofCopy)

	s := serve(t, first)
	must(s.broker.TakeOver(ctx, false))(t)
	s.stop()
	drill := backUp(copyOf(first), false)
	expectKept("a copy of the successor", ofOriginal, ofCopy, drill)
	must(r.Prune(ctx, PruneOptions{Delete: []string{drill}}))(t)

	newest := backUp(first, false)
	if found := must(r.Find(ctx, ""))(t).ID; found != newest {
		t.Errorf("found %s, want %s", found, newest)
	}
	expectKept("after a take-over", newest)
	newest = backUp(second, true)
	expectKept("after a second take-over from the same original", newest)
	ofOriginal = backUp(original, false)
	expectKept("an original that has kept running", newest, ofOriginal)
	expectKept("an original that has kept running", ofOriginal, backUp(second, false))
}
