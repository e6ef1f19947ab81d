package console

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wasmill/wasmill/sdk/conformance"
)

var update = flag.Bool("update", false, "rewrite "+lockFile+"; build.sh sets this after it builds the bundle")

const lockFile = "console.lock"

// lockedFiles lists the bundle and everything that it is built from.
func lockedFiles(t *testing.T) []string {
	t.Helper()
	const web, client = "../../../cmd/console/", "../../../sdk/client/ts/"
	var names []string
	for _, root := range []string{
		web + "index.html", web + "package.json", web + "package-lock.json", web + "tsconfig.json", web + "vite.config.ts",
		web + "public", web + "src", client + "tsconfig.json", client + "src", "dist",
	} {
		err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && !strings.HasPrefix(entry.Name(), ".") {
				names = append(names, filepath.ToSlash(name))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func TestBundleMatchesSources(t *testing.T) {
	names := lockedFiles(t)
	if *update {
		lock := []byte("# Written by build.sh. SHA-256 of the bundle and of its sources.\n")
		for _, name := range names {
			lock = fmt.Appendf(lock, "sha256 %x %s\n", sha256.Sum256(readFile(t, name)), name)
		}
		if err := os.WriteFile(lockFile, lock, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	stale, err := conformance.Stale(".", readFile(t, lockFile), names...)
	if err != nil || len(stale) > 0 {
		t.Errorf("files changed since the bundle was built; run make console: %v, error %v", stale, err)
	}
}

func TestEveryBundledLibraryHasALicense(t *testing.T) {
	libraries := strings.Split(string(read("dist/licenses.md")), "\n## ")[1:]
	if len(libraries) == 0 {
		t.Fatal("licenses.md lists no libraries")
	}
	for _, library := range libraries {
		name, text, _ := strings.Cut(library, "\n")
		publicDomain := strings.HasSuffix(name, "(Unlicense)")
		if !publicDomain && !strings.Contains(strings.ToLower(text), "copyright") {
			t.Errorf("%s has no license text", name)
		}
	}
}
