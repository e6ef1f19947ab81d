package offline

import (
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/wasmill/wasmill/core/internal/objectstore"
)

// Store is a backup location or a tier store.
type Store = objectstore.Store

// OpenStore returns the store at a location, which is a directory or s3://BUCKET/PREFIX. It does not connect. An empty
// endpoint selects the one in the environment, or AWS. The timeout applies to each operation on the store.
func OpenStore(location, endpoint string, getenv func(string) string, timeout time.Duration) (*Store, error) {
	return objectstore.Open(location, endpoint, getenv, timeout)
}

// Within reports whether the location inner is outer or lies below it. Neither needs to exist. It ignores S3 endpoints.
func Within(inner, outer string) bool {
	return strings.HasPrefix(canonical(inner), canonical(outer))
}

// canonical returns one spelling for each location, with a slash at its end.
func canonical(location string) string {
	if key, ok := strings.CutPrefix(location, "s3://"); ok {
		return "s3://" + path.Clean(key) + "/"
	}
	if abs, err := filepath.Abs(location); err == nil {
		location = abs
	}
	return strings.TrimSuffix(filepath.ToSlash(resolve(location)), "/") + "/"
}

// resolve follows the symbolic links in the part of a path that exists.
func resolve(name string) string {
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		return resolved
	}
	parent := filepath.Dir(name)
	if parent == name {
		return name
	}
	return filepath.Join(resolve(parent), filepath.Base(name))
}
