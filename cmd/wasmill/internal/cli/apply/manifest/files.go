package manifest

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/wasmill/wasmill/cmd/wasmill/internal/textfile"
)

// Limits of the input.
const (
	MaxFileBytes  = 8 << 20   // of one manifest
	maxAssetBytes = 64 << 20  // of a file that an entry names
	maxBytes      = 64 << 20  // of all text, after aliases and variables are expanded
	maxNodes      = 2_000_000 // keys and values, after aliases are expanded
	maxDepth      = 200
)

func readLimited(r io.Reader, limit int64) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(r), limit+1))
	if int64(len(text)) > limit {
		return nil, fmt.Errorf("it is larger than the limit of %d MiB", limit>>20)
	}
	return text, err
}

func readFile(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, withoutPath(err)
	}
	defer f.Close()
	text, err := readLimited(f, limit)
	return text, withoutPath(err)
}

// readRegular refuses pipes and devices, whose reads can block.
func readRegular(name string, limit int64) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	return readFile(name, limit)
}

// withoutPath removes the file name, which the position of a problem already has.
func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// walker finds the manifests under a set of paths.
type walker struct {
	*parser
	seen      map[string]bool // real paths
	documents []document
}

// readAll parses each file once, however many paths lead to it.
func (p *parser) readAll(o Options) []document {
	w := &walker{parser: p, seen: map[string]bool{}}
	for _, name := range o.VariableFiles {
		w.firstVisit(name)
	}
	for _, path := range o.Paths {
		if path == "-" {
			text, err := readLimited(o.Stdin, MaxFileBytes)
			w.documents = append(w.documents, p.parse("standard input", text, err)...)
		} else {
			w.visit(path, true)
		}
	}
	return w.documents
}

func (w *walker) firstVisit(path string) bool {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	first := !w.seen[path]
	w.seen[path] = true
	return first
}

// visit follows symbolic links: a directory that was skipped would make --prune delete its resources.
func (w *walker) visit(path string, named bool) {
	info, err := os.Stat(path)
	isDir := err == nil && info.IsDir()
	if !named && !isDir && !isManifest(path) || !w.firstVisit(path) {
		return
	}
	if !isDir {
		read := readRegular
		if named {
			read = readFile
		}
		text, err := read(path, MaxFileBytes)
		w.documents = append(w.documents, w.parse(path, text, err)...)
		return
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		w.fail(Position{File: path}, "cannot read the directory: %v", withoutPath(err))
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			w.visit(filepath.Join(path, e.Name()), false)
		}
	}
}

// isManifest reports whether a file in a directory is read. NAME.vars.yaml holds the variables of an environment.
func isManifest(path string) bool {
	path = strings.ToLower(path)
	ext := filepath.Ext(path)
	return (ext == ".yaml" || ext == ".yml") && !strings.HasSuffix(path, ".vars"+ext)
}
