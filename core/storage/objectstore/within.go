package objectstore

import (
	"path"
	"path/filepath"
	"strings"
)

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
