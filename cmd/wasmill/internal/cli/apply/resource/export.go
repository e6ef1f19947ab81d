package resource

import (
	"fmt"
	"regexp"
	"strings"
)

// Exporting collects the files of an export.
type Exporting struct {
	Cluster *Cluster
	Files   map[string][]byte // by relative path, with slashes
	Notes   []string
	// Omissions are the parts of the set-up that the caller may not read.
	Omissions []string

	taken map[string]bool // paths in lower case
}

var (
	unsafeInFileName = regexp.MustCompile(`[^A-Za-z0-9_-]`)
	windowsDevice    = regexp.MustCompile(`(?i)^(con|prn|aux|nul|com\d|lpt\d)$`)
)

// AddFile adds a file and returns its path. The path resembles name, and is valid and unique on any file system.
func (e *Exporting) AddFile(dir, name, extension string, data []byte) string {
	const maxNameBytes = 100
	name = unsafeInFileName.ReplaceAllString(name, "_")
	if name = name[:min(len(name), maxNameBytes)]; windowsDevice.MatchString(name) {
		name += "_"
	}
	if e.Files == nil {
		e.Files, e.taken = map[string][]byte{}, map[string]bool{}
	}
	path := dir + name + extension
	for n := 2; e.taken[strings.ToLower(path)]; n++ {
		path = fmt.Sprintf("%s%s~%d%s", dir, name, n, extension)
	}
	e.Files[path], e.taken[strings.ToLower(path)] = data, true
	return path
}

// versionName names the file of one of count versions. The last is the current one.
func versionName(name string, index, count int) string {
	if index == count-1 {
		return name
	}
	return fmt.Sprintf("%s-v%d", name, index+1)
}
