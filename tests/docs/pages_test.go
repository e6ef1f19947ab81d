// Package docs checks the Markdown pages: their links, the tests and files that they cite, and their shell examples.
// CONTRIBUTING.md describes the markers that examples use.
package docs

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var repository = os.DirFS("../..")

// page is a Markdown file, split into prose and fenced code blocks.
type page struct {
	path   string // relative to the repository root
	prose  string
	blocks []block
}

type block struct {
	line     int // of the opening fence
	language string
	code     string
	markers  map[string]string // from "<!-- name: value -->" lines directly above the fence
}

var marker = regexp.MustCompile(`^<!-- (\w+):? ?(.*) -->$`)

func parsePage(path, text string) page {
	p := page{path: path}
	var prose strings.Builder
	var open *block
	markers := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		language, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		m := marker.FindStringSubmatch(strings.TrimSpace(line))
		switch {
		case fence && open == nil:
			open = &block{line: i + 1, language: language, markers: markers}
			markers = map[string]string{}
		case fence:
			p.blocks, open = append(p.blocks, *open), nil
		case open != nil:
			open.code += line + "\n"
		case m != nil:
			markers[m[1]] = m[2]
		default:
			clear(markers)
			prose.WriteString(line + "\n")
		}
	}
	p.prose = prose.String()
	return p
}

// eachFile visits the files with a suffix, except those in hidden directories and build output.
func eachFile(t *testing.T, tree fs.FS, suffix string, visit func(path, text string)) {
	t.Helper()
	generated := []string{"bin", "dist", "node_modules", "target"}
	err := fs.WalkDir(tree, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") || slices.Contains(generated, d.Name())) {
			return fs.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(path, suffix) {
			return nil
		}
		text, err := fs.ReadFile(tree, path)
		visit(path, string(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func readPages(t *testing.T, tree fs.FS) []page {
	t.Helper()
	var pages []page
	eachFile(t, tree, ".md", func(path, text string) { pages = append(pages, parsePage(path, text)) })
	if len(pages) == 0 {
		t.Fatal("no Markdown files found")
	}
	return pages
}
