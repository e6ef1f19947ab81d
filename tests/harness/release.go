//go:build unix

package harness

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// releases has the binaries that Release has built, by commit.
var releases = struct {
	sync.Mutex
	binaries map[string]string
}{binaries: map[string]string{}}

// Release builds the binary of an earlier commit, without the race detector, once for all tests of a package. It skips the
// test if the checkout has no history, as in a shallow clone.
func Release(tb testing.TB, commit string) (bin string) {
	tb.Helper()
	releases.Lock()
	defer releases.Unlock()
	if releases.binaries[commit] == "" {
		releases.binaries[commit] = buildRelease(tb, commit)
	}
	return releases.binaries[commit]
}

func buildRelease(tb testing.TB, commit string) (bin string) {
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
	bin = filepath.Join(Must(workDir())(tb), commit, "wasmill")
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
