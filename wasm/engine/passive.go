package engine

import (
	"io/fs"
	"os"
	"path"
	"reflect"

	"github.com/tetratelabs/wazero/api"
)

// The modules of scripts differ only in their last data segment, and an interpreter takes seconds to compile. So the compiler
// gets a module without the content of that segment, and each instance gets it back. Such modules have the same compile.Key.

// setLastSegment gives an instance the content of its last data segment. wazero has no function for that.
func setLastSegment(mod api.Module, content []byte) {
	segments := reflect.ValueOf(mod).Elem().FieldByName("DataInstances")
	segments.Index(segments.Len() - 1).SetBytes(content)
}

// copyCode fills a module's cache directory from that of another module with the same key, and reports whether it has. Each
// module keeps its own files, which are removed with it.
func (c *code) copyCode(dir string) bool {
	e := c.engine
	twins, _ := fs.Glob(os.DirFS(e.opts.CacheDir), "*/"+path.Base(dir)+checksumSuffix) // the pattern is valid
	for _, twin := range twins {
		from := path.Join(e.opts.CacheDir, path.Dir(twin))
		if from == path.Dir(dir) {
			continue
		}
		e.removeCache(c.hash)
		// The checksum is copied too, so a twin that is damaged or being removed is noticed.
		if os.CopyFS(path.Dir(dir), os.DirFS(from)) == nil && cacheIntact(dir) {
			return true
		}
		e.removeCache(c.hash)
	}
	return false
}
