//go:build unix

package harness

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"testing"
)

// Release builds the binary of an earlier commit, without the race detector. It skips the test if the checkout has no
// history, as in a shallow clone.
func Release(tb testing.TB, commit string) (bin string) {
	tb.Helper()
	root, err := moduleRoot()
	if err != nil {
		tb.Fatal(err)
	}
	sources, err := exec.Command("git", "-C", root, "archive", commit).Output()
	if err != nil {
		tb.Skipf("git archive %s: %v; fetch the repository's history to run this test", commit, err)
	}
	dir := tb.TempDir()
	bin = filepath.Join(dir, "wasmill")
	unpack := exec.Command("tar", "-xf", "-")
	unpack.Stdin = bytes.NewReader(sources)
	build := exec.Command("go", "build", "-ldflags=-w -X main.version="+commit, "-o", bin, "./cmd/wasmill")
	for _, cmd := range []*exec.Cmd{unpack, build} {
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			tb.Fatalf("%v: %v\n%s", cmd.Args, err, out)
		}
	}
	return bin
}
