// Package notice collects the license texts of third-party components into one document.
package notice

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	licenseName = regexp.MustCompile(`(?i)^(licen[cs]e|unlicense|copying)s?([-._].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|patents|copyright)s?([-._].*)?$`)
	// sourceTypes are the extensions of programs whose names look like licenses, such as license.go.
	sourceTypes = []string{".go", ".rs", ".sh", ".py", ".json", ".toml", ".yaml", ".yml"}
)

// File is a license, or a notice that accompanies one.
type File struct {
	Name string // with slashes, relative to the component's root
	Text string
}

// Files reads the licenses and notices in one directory of the component at root.
func Files(root, dir string) ([]File, error) {
	entries, err := os.ReadDir(filepath.Join(root, dir))
	if err != nil {
		return nil, err
	}
	var files []File
	for _, e := range entries {
		named := licenseName.MatchString(e.Name()) || noticeName.MatchString(e.Name())
		if !named || e.IsDir() || slices.Contains(sourceTypes, filepath.Ext(e.Name())) {
			continue
		}
		name := filepath.Join(dir, e.Name())
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		files = append(files, File{filepath.ToSlash(name), string(text)})
	}
	return files, nil
}

// Licensed reports whether the files include a license for the whole component.
func Licensed(files []File) bool {
	return slices.ContainsFunc(files, func(f File) bool {
		return licenseName.MatchString(f.Name) && strings.TrimSpace(f.Text) != ""
	})
}

// Document lists components with their files. It prints a repeated text only once. The zero value is empty.
type Document struct {
	text  bytes.Buffer
	first map[string]string // where each text is printed, by its words
}

// Add appends a component. Details are lines such as its source and authors.
func (d *Document) Add(component, details string, files []File) {
	if d.first == nil {
		d.first = map[string]string{}
	}
	rule := strings.Repeat("=", 80)
	fmt.Fprintf(&d.text, "%s\n%s\n%s\n%s\n\n", rule, component, rule, strings.TrimSpace(details))
	for _, f := range files {
		words := strings.Join(strings.Fields(f.Text), " ")
		if first, repeated := d.first[words]; repeated {
			fmt.Fprintf(&d.text, "--- %s: same text as %s, above\n\n", f.Name, first)
			continue
		}
		d.first[words] = f.Name + " of " + component
		text := strings.ReplaceAll(f.Text, "\r\n", "\n")
		fmt.Fprintf(&d.text, "--- %s\n\n%s\n\n", f.Name, strings.TrimRight(strings.TrimLeft(text, "\n"), " \n"))
	}
}

// Bytes returns the document. The slice is valid until the next Add.
func (d *Document) Bytes() []byte { return d.text.Bytes() }
