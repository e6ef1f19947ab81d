package main

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/wasmill/wasmill/cmd/internal/notice"
)

var (
	htmlFile = regexp.MustCompile(`(?s)<summary><code>(.*?)</code></summary>\s*<pre>(.*?)</pre>`)
	htmlTag  = regexp.MustCompile(`(?s)<head>.*</head>|<[^>]*>`)
	newlines = regexp.MustCompile(`\s*\n\s*`)
)

// toolchain is a Rust installation.
type toolchain struct {
	version string
	docs    string // the directory with its copyright notices
}

func findToolchain() (toolchain, error) {
	rustc := cmp.Or(os.Getenv("RUSTC"), "rustc")
	version, err := output(rustc, "--version")
	if err != nil {
		return toolchain{}, err
	}
	root, err := output(rustc, "--print", "sysroot")
	return toolchain{version, filepath.Join(root, "share", "doc", "rust")}, err
}

// licenses returns the standard texts for SPDX identifiers.
func (t toolchain) licenses(ids ...string) ([]notice.File, error) {
	var files []notice.File
	for _, id := range ids {
		text, err := os.ReadFile(filepath.Join(t.docs, "licenses", id+".txt"))
		if err != nil {
			return nil, err
		}
		files = append(files, notice.File{Name: id, Text: string(text)})
	}
	return files, nil
}

// addStandardLibrary converts the Rust project's own notice, which covers the library's dependencies on all targets.
func (t toolchain) addStandardLibrary(doc *notice.Document) error {
	page, err := os.ReadFile(filepath.Join(t.docs, "COPYRIGHT-library.html"))
	if err != nil {
		return fmt.Errorf("read the standard library's notice: %w; install Rust with rustup", err)
	}
	sections := strings.Split(string(page), "<h3>")
	if len(sections) < 2 {
		return errors.New("COPYRIGHT-library.html has an unknown layout; update addStandardLibrary")
	}
	// The page only names the licenses of in-tree files. The LLVM exception belongs to compiler_builtins.
	files, err := t.licenses("Apache-2.0", "MIT", "BSD-2-Clause", "Unicode-3.0", "LLVM-exception")
	if err != nil {
		return err
	}
	doc.Add("Rust standard library, "+t.version, plainText(sections[0]), files)
	for _, section := range sections[1:] {
		name, body, _ := strings.Cut(section, "</h3>")
		var files []notice.File
		for _, m := range htmlFile.FindAllStringSubmatch(body, -1) {
			files = append(files, notice.File{Name: m[1], Text: html.UnescapeString(m[2])})
		}
		name = strings.TrimLeft(name, "📦 ") + " (Rust standard library)"
		doc.Add(name, plainText(htmlFile.ReplaceAllString(body, "")), files)
	}
	return nil
}

func plainText(markup string) string {
	return newlines.ReplaceAllString(html.UnescapeString(htmlTag.ReplaceAllString(markup, "")), "\n")
}
