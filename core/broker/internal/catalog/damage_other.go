//go:build !linux

package catalog

import "io/fs"

// changeOf is not known here: a file that is restored with its old time of modification is not noticed before a restart.
func changeOf(fs.FileInfo) string { return "" }
