//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"
)

// chapterStart precedes the title of a chapter, in page.tmpl and in the page.
const chapterStart = "\n## "

var sectionUse = regexp.MustCompile(`\.Out\.(\w+)`)

// chapter is a part of page.tmpl. One without a template keeps the text that it has in the page.
type chapter struct {
	title    string
	template *template.Template
}

// chaptersOf returns all chapters, with the templates of those that show the chosen sections.
func chaptersOf(chosen []section) (all []chapter, _ error) {
	isChosen := func(name string) bool {
		return slices.ContainsFunc(chosen, func(s section) bool { return s.name == name })
	}
	for _, s := range sections {
		if s.feedsHeadline() && !isChosen(s.name) && slices.ContainsFunc(chosen, section.feedsHeadline) {
			return nil, fmt.Errorf("the README's table also shows section %s; add it to -only", s.name)
		}
	}
	source, err := templateFiles.ReadFile("page.tmpl")
	if err != nil {
		return nil, err
	}
	for _, text := range strings.Split(string(source), chapterStart)[1:] {
		var c chapter
		c.title, _, _ = strings.Cut(text, "\n")
		uses := sectionUse.FindAllStringSubmatch(text, -1)
		switch others := slices.DeleteFunc(slices.Clone(uses), func(use []string) bool { return isChosen(use[1]) }); len(others) {
		case len(uses):
		case 0:
			if c.template, err = template.New(c.title).Parse(text); err != nil {
				return nil, err
			}
		default:
			return nil, fmt.Errorf("chapter %q also shows section %s; add it to -only", c.title, others[0][1])
		}
		all = append(all, c)
	}
	return all, nil
}

// updateChapters writes the chosen sections of a run into the existing page, and into the README if it shows them. Each names its commit and host.
func (r *run) updateChapters(chosen []section, chapters []chapter) error {
	p := page{Origin: r.origin, Out: map[string]output{}, chart: filepath.Join(r.dir, chartFile)}
	for _, s := range chosen {
		out, err := readOutput(r.dir, s.name)
		if err != nil {
			return err
		}
		out.origin = r.Commit + " on " + r.Machine
		p.Out[s.name] = out
	}
	file := filepath.Join(r.root, pageFile)
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	old := strings.Split(string(content), chapterStart)
	updated := []string{old[0]}
	for _, c := range chapters {
		var text strings.Builder
		if i := slices.IndexFunc(old, func(s string) bool { return strings.HasPrefix(s, c.title+"\n") }); i > 0 {
			text.WriteString(old[i])
			old = slices.Delete(old, i, i+1)
		}
		if c.template != nil {
			text.Reset()
			if err := c.template.Execute(&text, p); err != nil {
				return err
			}
		}
		if text.Len() > 0 {
			updated = append(updated, text.String())
		}
	}
	if len(old) > 1 {
		title, _, _ := strings.Cut(old[1], "\n")
		return fmt.Errorf("page.tmpl has no chapter %q; rename or delete it in %s", title, file)
	}
	files, err := p.summary(r.root)
	if err != nil {
		return err
	}
	files[pageFile] = []byte(strings.Join(updated, chapterStart))
	return writeFiles(r.root, files)
}
