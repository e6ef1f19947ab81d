package catalog

import (
	"fmt"
	"path"
	"strings"

	"github.com/wasmill/wasmill/raftstore/vfs"
)

// WatchedFiles are the files of a damaged partition, by name, size and what tells that they changed. Reading a whole log again
// and again only to find the same damage would be waste, so they are looked at first. They count as restored
// when they differ from what was found damaged and are the same at two looks: to open a log while it is copied
// would take it for one with a torn tail.
type WatchedFiles struct {
	found string // when the damage was found, after what opening has changed itself; "": not watched
	last  string // at the last look
	still bool   // the last look saw what the one before it did
}

func WatchFiles(fsys vfs.FS, dir string) WatchedFiles {
	found := describeFiles(fsys, dir)
	return WatchedFiles{found: found, last: found}
}

func (w *WatchedFiles) Watched() bool { return w.found != "" }

// Look looks at the files again.
func (w *WatchedFiles) Look(fsys vfs.FS, dir string) {
	if w.Watched() {
		now := describeFiles(fsys, dir)
		w.last, w.still = now, now == w.last
	}
}

func (w *WatchedFiles) Restored() bool { return w.still && w.last != w.found }

// describeFiles describes what lies in a directory and below. What cannot be read is a part of the description:
// it changes when it can.
func describeFiles(fsys vfs.FS, dir string) string {
	var text strings.Builder
	describeDir(fsys, dir, &text)
	return text.String()
}

func describeDir(fsys vfs.FS, dir string, text *strings.Builder) {
	entries, err := fsys.ReadDir(dir)
	fmt.Fprintf(text, "%s: %v\n", dir, err)
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if e.IsDir() {
			describeDir(fsys, name, text)
			continue
		}
		info, err := fsys.Stat(name)
		if err != nil {
			fmt.Fprintf(text, "%s: %v\n", name, err)
			continue
		}
		fmt.Fprintf(text, "%s %d %d %s\n", name, info.Size(), info.ModTime().UnixNano(), changeOf(info))
	}
}
