package engine

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// checksumSuffix names the checksum file next to a cache directory. wazero's own checksum omits the table of function
// offsets, so damage there would send calls to wrong addresses.
const checksumSuffix = ".sha256"

// cacheChecksum hashes the names and contents of all files in dir.
func cacheChecksum(dir string) ([]byte, error) {
	sum, files := sha256.New(), os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		f, err := files.Open(name)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }() // read only
		size, err := io.Copy(sum, f)
		fmt.Fprintf(sum, "%q %d\n", name, size)
		return err
	})
	return fmt.Appendf(nil, "%x\n", sum.Sum(nil)), err
}

// writeCacheChecksum does not sync: a checksum lost in a crash only causes a recompilation.
func writeCacheChecksum(dir string) error {
	sum, err := cacheChecksum(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(dir+checksumSuffix, sum, 0o600)
}

// cacheIntact reports whether dir exists and matches its checksum.
func cacheIntact(dir string) bool {
	want, err := os.ReadFile(dir + checksumSuffix)
	if err != nil {
		return false
	}
	got, err := cacheChecksum(dir)
	return err == nil && bytes.Equal(got, want)
}
