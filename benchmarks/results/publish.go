//go:build linux

package main

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"text/template"
)

//go:embed *.tmpl
var templateFiles embed.FS

var templates = template.Must(template.New("").Option("missingkey=error").ParseFS(templateFiles, "*.tmpl"))

// readme.tmpl replaces the README's text between beginMarker and the next endMarker, and code.tmpl that after codeMarker.
const (
	beginMarker = "<!-- make results writes from here -->\n"
	codeMarker  = "<!-- make results writes the languages from here -->\n"
	endMarker   = "<!-- to here -->\n"
)

const pageFile = "benchmarks/RESULTS.md"

// page is the data of the templates.
type page struct {
	Origin   origin
	Out      map[string]output // by section
	Headline []comparison
	chart    string // its file
}

func readOrigin(dir string) (o origin, _ error) {
	text, err := os.ReadFile(filepath.Join(dir, originFile))
	if err != nil {
		return o, err
	}
	if err := json.Unmarshal(text, &o); err != nil {
		return o, fmt.Errorf("%s: %w", originFile, err)
	}
	return o, nil
}

func readPage(dir string, updates []string) (p page, err error) {
	if p.Origin, err = readOrigin(dir); err != nil {
		return p, err
	}
	p.Out, p.chart = map[string]output{}, filepath.Join(dir, chartFile)
	for _, update := range updates {
		if err := p.update(update); err != nil {
			return p, fmt.Errorf("%s: %w", update, err)
		}
	}
	for _, s := range sections {
		if p.has(s.name) {
			continue
		}
		if p.Out[s.name], err = readOutput(dir, s.name); err != nil {
			return p, fmt.Errorf("section %s is not measured: %w", s.name, err)
		}
	}
	return p, nil
}

// update replaces the sections that another work directory has.
func (p *page) update(dir string) error {
	o, err := readOrigin(dir)
	if err != nil {
		return err
	}
	commit := o.Commit
	if o.Commit = p.Origin.Commit; o != p.Origin {
		return errors.New("only its commit may differ from the first directory's; measure all sections on this host")
	}
	for _, s := range sections {
		out, err := readOutput(dir, s.name)
		if errors.Is(err, os.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		out.origin = commit
		if p.Out[s.name] = out; s.chart {
			p.chart = filepath.Join(dir, chartFile)
		}
	}
	return nil
}

// publish writes the page, the chart and the README from a work directory and its updates. Those of a trial stay in that
// directory.
func publish(dir, root string, updates ...string) error {
	p, err := readPage(dir, updates)
	if err != nil {
		return err
	}
	files, err := p.summary(root)
	if err != nil {
		return err
	}
	var results bytes.Buffer
	if err := templates.ExecuteTemplate(&results, "page.tmpl", p); err != nil {
		return err
	}
	if files[pageFile] = results.Bytes(); p.Origin.Trial {
		root = dir
	}
	return writeFiles(root, files)
}

// summary returns the README and its chart, by their paths in the tree. It replaces the parts whose sections p has.
func (p page) summary(root string) (map[string][]byte, error) {
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	if slices.ContainsFunc(sections, func(s section) bool { return s.feedsHeadline() && p.has(s.name) }) {
		if p.Headline, err = headline(p.Out); err != nil {
			return nil, err
		}
		if files["benchmarks/"+chartFile], err = os.ReadFile(p.chart); err != nil {
			return nil, err
		}
		if readme, err = p.replacePart(readme, beginMarker, "readme.tmpl"); err != nil {
			return nil, err
		}
	}
	if p.has("code") {
		if readme, err = p.replacePart(readme, codeMarker, "code.tmpl"); err != nil {
			return nil, err
		}
	}
	files["README.md"] = readme
	return files, nil
}

func (p page) has(section string) bool {
	_, ok := p.Out[section]
	return ok
}

// replacePart writes a template between a marker of the README and the next endMarker.
func (p page) replacePart(readme []byte, marker, name string) ([]byte, error) {
	var part bytes.Buffer
	if err := templates.ExecuteTemplate(&part, name, p); err != nil {
		return nil, err
	}
	before, rest, _ := bytes.Cut(readme, []byte(marker))
	_, after, ok := bytes.Cut(rest, []byte(endMarker))
	if !ok {
		return nil, fmt.Errorf("README.md lacks the line %q or %q", marker, endMarker)
	}
	return slices.Concat(before, []byte(marker), part.Bytes(), []byte(endMarker), after), nil
}

func writeFiles(root string, files map[string][]byte) error {
	if err := os.MkdirAll(filepath.Join(root, "benchmarks"), 0o755); err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(root, name), content, 0o644); err != nil {
			return err
		}
		fmt.Println("wrote", filepath.Join(root, name))
	}
	return nil
}
