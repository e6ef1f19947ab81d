//go:build !linux

package measure

import "errors"

// Evict removes the files below a directory from the page cache.
func Evict(string) error { return errors.New("emptying the page cache needs Linux") }
